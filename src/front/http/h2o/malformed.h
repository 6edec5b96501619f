/* Provides the response to an HTTP/1 request whose request line or headers libh2o could not parse.
 * No I/O. */
#ifndef TIERKV_FRONT_HTTP_H2O_MALFORMED_H
#define TIERKV_FRONT_HTTP_H2O_MALFORMED_H

#include <stddef.h>

/* Returns the complete HTTP response as a constant string. The connection must close after it.
 * `head` is the part of the request that has arrived. `bytes_max` and `fields_max` are the parser's
 * limits on the size and the number of headers. */
const char *malformed_answer(const char *head, size_t n, size_t bytes_max, size_t fields_max);
/* Returns the response to plain HTTP on a port that requires TLS. */
const char *malformed_answer_not_tls(void);

#endif
