/* Addresses of servers as texts, and keys as parts of a path. No I/O. */
#ifndef TIERKV_CLIENT_LIBRARY_ENDPOINT_H
#define TIERKV_CLIENT_LIBRARY_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>

#define ENDPOINT_BYTES_MAX 296 /* "host:port" or "https://host:port", with its NUL */
#define ENDPOINT_TLS       "https://"
#define ENDPOINTS_MAX      64
#define ENDPOINT_PORT      "8091" /* For endpoints without a port */

struct endpoints {
    size_t n;
    char (*texts)[ENDPOINT_BYTES_MAX];
};

/* Reads "host:port[,host:port…]". Accepts blanks around an item, a leading http:// or https:// and a
 * trailing slash. `is_tls`: no scheme means https. A missing port becomes ENDPOINT_PORT. IPv6 addresses need
 * brackets. Returns 0, TIERKV_INVALID or TIERKV_NO_MEMORY. Call endpoints_free() on the result. */
int endpoints_parse(const char *list, bool is_tls, struct endpoints *ret_endpoints);
void endpoints_free(struct endpoints *endpoints);

bool endpoint_is_tls(const char *endpoint);
/* Its "host:port". */
const char *endpoint_address(const char *endpoint);
/* The same address with or without TLS. */
void endpoint_with(const char *endpoint, bool is_tls, char ret_endpoint[ENDPOINT_BYTES_MAX]);

/* The endpoint of a URL, whatever its path. Returns false if its scheme is neither http nor https. */
bool endpoint_of_url(const char *url, char ret_endpoint[ENDPOINT_BYTES_MAX]);

/* Returns `prefix`, such as "/key/", the percent-encoded key and `query`, which may be empty. Only
 * unreserved characters and slashes stay as they are. The caller must free() the result; NULL if out
 * of memory. */
char *endpoint_key_target(const char *prefix, const void *key, size_t key_len, const char *query);
/* Appends &NAME=VALUE to a target with a query, which it frees. From malloc. NULL: `target` was, or out of memory. */
char *endpoint_parameter_add(char *target, const char *name, const void *value, size_t n);

#endif
