/* Handles HTTP/2 bodies that are larger than libh2o accepts. libh2o would reset their streams, so
 * that clients learn nothing about the limit. The guard discards the excess instead. The request
 * goes on to its endpoint, which answers 413.
 *
 * It also holds large bodies back until they have room in the memory budget. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_BODY_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_BODY_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdbool.h>

/* Returns "at least " if the end of this body may be missing, else "". For messages that tell the
 * size of the body. */
const char *guard_body_at_least(const h2o_req_t *req);
/* Whether the body is so large that libh2o would refuse it over HTTP/1. */
bool guard_body_may_be_cut(const h2o_req_t *req);

/* See guard_is_linked(). */
bool guard_body_is_linked(void);

struct st_h2o_http2_conn_t;

/* Lets the library parse the client's preface, and announces this server's limits, with a small window for each stream. A larger
 * body gets the full window once it has room (front/loop/room.h), or REFUSED_STREAM after request_timeout. False: the
 * input is no preface. */
bool guard_body_greet(struct st_h2o_http2_conn_t *http2);

#endif
