/* Parses and formats endpoints, the addresses of servers, and encodes keys for use in URLs. No I/O.
 */
#ifndef TIERKV_CLIENT_LIBRARY_ENDPOINT_H
#define TIERKV_CLIENT_LIBRARY_ENDPOINT_H

#include <stdbool.h>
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

/* Parses "host:port[,host:port…]". Accepts blanks around an item, a leading http:// or https://,
 * and a trailing slash. With `is_tls`, an item without a scheme uses https. A missing port becomes
 * ENDPOINT_PORT. IPv6 addresses need brackets. Returns 0, TIERKV_INVALID or TIERKV_NO_MEMORY. Call
 * endpoints_free() on the result. */
int endpoints_parse(const char *list, bool is_tls, struct endpoints *ret_endpoints);
void endpoints_free(struct endpoints *endpoints);

bool endpoint_is_tls(const char *endpoint);
/* Returns a pointer to the "host:port" part of `endpoint`. */
const char *endpoint_address(const char *endpoint);
/* Copies `endpoint`, and adds or removes "https://" according to `is_tls`. */
void endpoint_with(const char *endpoint, bool is_tls, char ret_endpoint[ENDPOINT_BYTES_MAX]);

/* Extracts the endpoint from a URL, ignoring the path. Returns false unless the URL is a valid http
 * or https URL. */
bool endpoint_of_url(const char *url, char ret_endpoint[ENDPOINT_BYTES_MAX]);

/* Builds a request target by joining `prefix` (such as "/key/"), the percent-encoded key, and
 * `query`, which may be empty. Only unreserved characters and slashes stay unencoded. The caller
 * frees the result. Returns NULL if out of memory. */
char *endpoint_key_target(const char *prefix, const void *key, size_t key_len, const char *query);
/* Returns a copy of `target` with &NAME=VALUE appended, and frees `target`, which must already have
 * a query. The caller frees the result. Returns NULL if `target` is NULL or memory runs out. */
char *endpoint_parameter_add(char *target, const char *name, const void *value, size_t n);

#endif
