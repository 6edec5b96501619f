/* Where the redirects of an HTTP check lead, and what its request keeps on the way. These are the rules of Go's
 * client, which Consul uses. libcurl's own differ: they keep a method such as PUT after a 303. Pure except for
 * memory. */
#ifndef TIERKV_CORE_CHECKS_REDIRECT_H
#define TIERKV_CORE_CHECKS_REDIRECT_H

#include <stdbool.h>

/* Begins as zeros. */
struct redirect {
    char *url; /* Of the next request; NULL: there was no redirect */
    unsigned n;
    bool is_get;        /* The body is left out, and the method is GET unless it was HEAD */
    bool drops_host;    /* A location was absolute */
    bool drops_secrets; /* A location was outside the domain of the first URL */
};

bool redirect_is_followed(long status);
/* Takes a response with such a status. False, and nothing changes: it is the tenth, the location is no http or
 * https URL, or memory is short. */
bool redirect_follow(struct redirect *redirect, const char *first_url, long status,
                     const char *location);
/* For a header of the check's definition. The line begins with its name. */
bool redirect_keeps_header(const struct redirect *redirect, const char *line);
void redirect_free(struct redirect *redirect);

#endif
