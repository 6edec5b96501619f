/* GET and DELETE /rollouts: let a user without rights below DOCUMENT_STAGE find and abort the rollouts
 * of its own keys. src/client/cli/rollout/stage.h describes how a rollout is stored. */
#ifndef TIERKV_API_NATIVE_ROLLOUTS_H
#define TIERKV_API_NATIVE_ROLLOUTS_H

#include "front/http/write.h"

/* Responds with an *outline* of each rollout that changes a key which the caller may read or write.
 * An outline has no value, step or host. It names only existing keys that the caller may read. */
void rollouts_endpoint(h2o_req_t *req, struct loop *loop);
/* Aborts a rollout if the caller may write its plan, or one of the keys that it changes. That is no
 * further right: a write to such a key ends the rollout too. */
void rollouts_abort_endpoint(const struct write_request *write);

#endif
