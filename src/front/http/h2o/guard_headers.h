/* Answers "Expect: 100-continue" over HTTP/2. libh2o ignores the header there, so clients would
 * wait for a second before they send the body. This works by overriding libh2o's parser of request
 * headers. The module also keeps HPACK's dynamic table correct when a header block is discarded. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_HEADERS_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_HEADERS_H

#include <stddef.h>
#include <stdint.h>

struct st_h2o_http2_conn_t;

/* Updates HPACK's dynamic table from a header block that is otherwise discarded, so that the table
 * stays equal to the client's. If that fails, the connection accepts no new requests. */
void guard_headers_pass_over(struct st_h2o_http2_conn_t *http2, const uint8_t *fields, size_t n);

/* Whether libh2o calls this module's override instead of its own function. guard_is_linked()
 * includes this check. */
bool guard_headers_is_linked(void);

#endif
