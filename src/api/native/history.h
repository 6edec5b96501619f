/* GET and HEAD /history/K and /history?prefix=P: list the versions of a key, or the revisions that
 * have changed a prefix. The newest come first. These reads do not count as accesses, so they move
 * no value between tiers. */
#ifndef TIERKV_API_NATIVE_HISTORY_H
#define TIERKV_API_NATIVE_HISTORY_H

#include "core/kv/call.h"
#include "front/http/uri.h"
#include "front/loop/request.h"

#define HISTORY_LIMIT_DEFAULT 100

/* Serves /history/K. `path` is the part after "/history/" as the client sent it, without the query.
 */
void history_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);
/* Responds with the versions of a key. `key` and the texts of `query` must last as long as `req`. */
void history_versions_serve(h2o_req_t *req, struct loop *loop, struct kv_bytes key,
                            const struct uri_query *query);
/* Serves /history?prefix=P, and /history?key=K for a key that browsers and proxies would rewrite in a path. */
void history_prefix_endpoint(h2o_req_t *req, struct loop *loop);

#endif
