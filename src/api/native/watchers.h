/* GET /watchers: who watches a key or a prefix on this node, by any API, and what each has been sent. */
#ifndef TIERKV_API_NATIVE_WATCHERS_H
#define TIERKV_API_NATIVE_WATCHERS_H

#include "front/http/report.h"

void watchers_report(struct report *report);

struct delivery_report;

/* Takes a host that ends off the lists of all members: a load balancer or a failover has spread its polls. */
void watchers_sign_off(h2o_req_t *req, struct loop *loop, const struct delivery_report *delivery);
/* The part of the other members. It is the report of /watch, and so needs the right of a poll. */
void watchers_sign_off_report(struct report *report);

#endif
