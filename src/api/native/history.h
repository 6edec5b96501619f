/* GET and HEAD /history/K and /history?prefix=P: list the versions of a key, or the revisions that
 * have changed a prefix. The newest come first. These reads do not count as accesses, so they move
 * no value between tiers. */
#ifndef TIERKV_API_NATIVE_HISTORY_H
#define TIERKV_API_NATIVE_HISTORY_H

#include "front/loop/request.h"

#define HISTORY_LIMIT_DEFAULT 100

/* Serves /history/K. `path` is the part after "/history/" as the client sent it, without the query.
 */
void history_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);
void history_prefix_endpoint(h2o_req_t *req, struct loop *loop);

#endif
