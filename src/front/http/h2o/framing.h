/* Checks that a request over HTTP/1 has only one possible end.
 *
 * If the length is ambiguous, a proxy may see another end than this server. It would then take the
 * rest for the next request (RFC 9112, sections 6.1 and 6.3). libh2o simply uses the first length
 * that it finds. No I/O.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_FRAMING_H
#define TIERKV_FRONT_HTTP_H2O_FRAMING_H

#include <stddef.h>

/* Whether the request has at most one Content-Length or Transfer-Encoding header in total. `head`
 * begins with the request line. Bytes after the empty line are ignored. */
bool framing_is_plain(const char *head, size_t n);
/* Returns the total size, headers and body, of the request that begins in `head`. A chunked body
 * counts as `chunked_bytes`. Returns 0 if the headers are incomplete. */
size_t framing_request_bytes(const char *head, size_t n, size_t chunked_bytes);

#endif
