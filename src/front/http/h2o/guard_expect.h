/* Answers "Expect: 100-continue" over HTTP/2. libh2o ignores it there, so that clients would wait
 * for a second before they send the body. As with guard.h, nobody has to call this. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_EXPECT_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_EXPECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct st_h2o_http2_conn_t;

/* Enters the fields of a header block that nobody reads into HPACK's table, as its client has done. If that fails,
 * the connection takes no more requests. */
void guard_expect_pass_over(struct st_h2o_http2_conn_t *http2, const uint8_t *fields, size_t n);

/* See guard_is_linked(). */
bool guard_expect_is_linked(void);

#endif
