/* Makes the answer to an HTTP/1 request whose head libh2o could not parse. No I/O. */
#ifndef TIERKV_FRONT_HTTP_H2O_MALFORMED_H
#define TIERKV_FRONT_HTTP_H2O_MALFORMED_H

#include <stddef.h>

/* Returns the whole answer as a constant text. The connection ends after it. `head` is the part of
 * the request that has arrived. `bytes_max` and `fields_max` are the parser's limits. */
const char *malformed_answer(const char *head, size_t n, size_t bytes_max, size_t fields_max);
/* The answer to plain HTTP on a port that requires TLS. */
const char *malformed_answer_not_tls(void);

#endif
