/* Handles HTTP/2 bodies that are larger than libh2o accepts. libh2o would reset their streams, so
 * that clients learn nothing about the limit. This module discards the excess instead. The request
 * goes on to its endpoint, which answers 413.
 *
 * The module also holds large bodies back until they have room in the memory budget.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_BODY_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_BODY_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

/* Returns "at least " if the body may have been truncated, else "". Error messages put this before
 * the size of the body. */
const char *guard_body_at_least(const h2o_req_t *req);
/* Whether the body came over HTTP/2 and has reached libh2o's size limit, so that it may have been
 * truncated. */
bool guard_body_may_be_cut(const h2o_req_t *req);

/* The part of intake_release() for HTTP/2. */
void guard_body_release(h2o_req_t *req);

/* Whether libh2o calls this module's override instead of its own function. guard_is_linked()
 * includes this check. */
bool guard_body_is_linked(void);

struct st_h2o_http2_conn_t;

/* Lets libh2o parse the client's preface, and announces this server's limits in a SETTINGS frame.
 * Returns false if the input is not a valid preface.
 *
 * Each stream starts with a small flow-control window. A larger body gets the full window once it
 * has room in the memory budget (front/loop/reservation.h), or REFUSED_STREAM after request_timeout.
 */
bool guard_body_greet(struct st_h2o_http2_conn_t *http2);

#endif
