/* Checks the request headers that have one value, such as Authorization. If such a header comes
 * with two values, a proxy may go by one of them and this server by the other. Does no I/O. */
#ifndef TIERKV_FRONT_HTTP_SINGLE_HEADERS_H
#define TIERKV_FRONT_HTTP_SINGLE_HEADERS_H

#include "front/loop/loop.h"

/* Returns the name of such a header that the request has with different values, or NULL. Over
 * HTTP/2, :authority counts as a value of Host. */
const h2o_iovec_t *single_headers_conflict(const h2o_req_t *req);

#endif
