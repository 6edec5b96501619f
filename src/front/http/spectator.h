/* Lists requests among the watchers of this node: see watch/audience.h. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_SPECTATOR_H
#define TIERKV_FRONT_HTTP_SPECTATOR_H

#include "core/watch/audience.h"
#include "front/loop/runner.h"

/* The header tierkv-client, else User-Agent, else empty. In the request's pool. */
const char *spectator_client(h2o_req_t *req);
/* The header tierkv-delivery, in the request's pool. NULL: it is absent, or names no known command. A report never
 * fails a watch: unknown parts are ignored, and texts are cut and repaired. */
const struct delivery_report *spectator_delivery(h2o_req_t *req);

/* kv_wait(), for a call that reads this key or prefix. The request is listed as a long poll. Takes `own` of the
 * runner's request. */
void spectator_wait(struct runner *runner, enum audience_api api, struct kv_bytes key,
                    bool is_prefix, const struct kv_wait *wait);

#endif
