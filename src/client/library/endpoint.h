/* Parses and formats endpoints, the addresses of servers, and encodes keys for use in URLs. No I/O.
 */
#ifndef TIERKV_CLIENT_LIBRARY_ENDPOINT_H
#define TIERKV_CLIENT_LIBRARY_ENDPOINT_H

#include <stddef.h>

/* Buffer size for "host:port" or "https://host:port", including the NUL. */
#define ENDPOINT_BYTES_MAX 296
#define ENDPOINT_TLS       "https://"
#define ENDPOINTS_MAX      64
#define ENDPOINT_PORT      "8091" /* The default port */

struct endpoints {
    size_t n;
    char (*texts)[ENDPOINT_BYTES_MAX];
};

/* What an endpoint without a scheme means. */
enum endpoint_default {
    ENDPOINT_DEFAULT_PLAIN,
    ENDPOINT_DEFAULT_REMOTE_TLS, /* http on loopback, and https elsewhere */
    ENDPOINT_DEFAULT_TLS,
};

/* Parses "host:port[,host:port…]". Accepts blanks around an item, a leading http:// or https://,
 * and a trailing slash. A missing port becomes `port`. IPv6 addresses need brackets. Returns 0,
 * TIERKV_INVALID or TIERKV_NO_MEMORY. Call endpoints_free() on the result. */
int endpoints_parse(const char *list, enum endpoint_default scheme, const char *port,
                    struct endpoints *ret_endpoints);
void endpoints_free(struct endpoints *endpoints);

bool endpoint_is_tls(const char *endpoint);
/* Whether the host is a loopback address, or localhost. */
bool endpoint_is_loopback(const char *endpoint);
/* Returns a pointer to the "host:port" part of `endpoint`. */
const char *endpoint_address(const char *endpoint);
/* Copies `endpoint`, and adds or removes "https://" according to `is_tls`. */
void endpoint_with(const char *endpoint, bool is_tls, char ret_endpoint[ENDPOINT_BYTES_MAX]);

/* An endpoint with its scheme, even if that is http. */
struct endpoint_url {
    char text[ENDPOINT_BYTES_MAX + sizeof("http://")];
};
struct endpoint_url endpoint_url(const char *endpoint);
/* Extracts the endpoint from a URL, ignoring the path. Returns false unless the URL is a valid http
 * or https URL. */
bool endpoint_of_url(const char *text, char ret_endpoint[ENDPOINT_BYTES_MAX]);

/* Percent-encodes `n` bytes, except letters, digits and the signs in `punctuation`. `out` needs
 * room for 3 * n bytes and a NUL. Returns the address of that NUL. */
char *endpoint_escape(char *out, const void *text, size_t n, const char *punctuation);
/* Builds a request target by joining `prefix` (such as "/key/"), the percent-encoded key, and
 * `query`, which may be empty. Only unreserved characters and slashes stay unencoded. If
 * `prefix` ends with a slash, the key is a part of the path. Then its slashes and dots are encoded too
 * where a proxy might otherwise clean them away, as in /a, a//b, a/ or a/../b. The caller
 * frees the result. Returns NULL if out of memory. */
char *endpoint_key_target(const char *prefix, const void *key, size_t key_len, const char *query);
/* Returns a copy of `target` with &NAME=VALUE appended, and frees `target`, which must already have
 * a query. The caller frees the result. Returns NULL if `target` is NULL or memory runs out. */
char *endpoint_parameter_add(char *target, const char *name, const void *value, size_t n);
/* The same for a string. Returns `target` itself if `text` is NULL. */
char *endpoint_text_add(char *target, const char *name, const char *text);

#endif
