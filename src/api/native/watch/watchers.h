/* GET /watchers: lists the clients of any API that watch a key or a prefix on this node, with the
 * revision that each has been sent. Also declares the functions that remove an exiting client from
 * these lists. */
#ifndef TIERKV_API_NATIVE_WATCH_WATCHERS_H
#define TIERKV_API_NATIVE_WATCH_WATCHERS_H

#include "front/http/report.h"

void watchers_report(struct report *report);

struct watcher_delivery_report;

/* The commands `tierkv sync`, `tierkv render` and `tierkv exec` watch keys by long polls, and
 * announce when they exit. This function removes such a client, which `delivery` identifies, from
 * the watcher lists of all members. A load balancer or a failover may have spread the client's
 * polls over several members. */
void watchers_sign_off(h2o_req_t *req, struct loop *loop,
                       const struct watcher_delivery_report *delivery);
/* Handles the message that watchers_sign_off() sends to the other members. It is registered on the
 * route /watch, so it needs the same right as a long poll. */
void watchers_sign_off_report(struct report *report);

#endif
