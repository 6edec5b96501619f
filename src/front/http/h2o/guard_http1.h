/* Stops HTTP/1 input that libh2o must not accept: requests that a proxy in front may read
 * differently (RFC 9112, sections 5.2, 7.1 and 11.2), and chunked bodies with endless overhead. As
 * with guard.h, nobody has to call this. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_HTTP1_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_HTTP1_H

#include <stdbool.h>

/* See guard_is_linked(). */
bool guard_http1_is_linked(void);

#endif
