/* Decides where a redirect of an HTTP health check leads, and which method, body and headers the
 * next request keeps.
 *
 * These are the rules of Go's client, which Consul uses. libcurl's rules differ: it keeps a method
 * such as PUT after a 303. The functions allocate memory, but do no I/O.
 */
#ifndef TIERKV_CORE_CHECKS_REDIRECT_H
#define TIERKV_CORE_CHECKS_REDIRECT_H

/* The state of a chain of redirects. Initialise it with zeros, and free `url` with curl_free(). */
struct redirect {
    char *url; /* URL of the next request; NULL before the first redirect */
    unsigned n;
    bool is_get;     /* The body is left out, and the method is GET unless it was HEAD */
    bool drops_host; /* Omit the user's Host header, because a Location was absolute. */
    /* Omit credentials and cookies, because a Location was outside the first URL's domain. */
    bool drops_secrets;
};

bool redirect_is_followed(long status);
/* Updates `redirect` for a response whose status redirect_is_followed() accepts. Returns false and
 * changes nothing if this is the tenth redirect, if `location` is not an http or https URL, or if
 * out of memory. */
bool redirect_follow(struct redirect *redirect, const char *first_url, long status,
                     const char *location);
/* Returns whether the next request still sends a header from the check's definition. `line` begins
 * with the header's name. */
bool redirect_keeps_header(const struct redirect *redirect, const char *line);

#endif
