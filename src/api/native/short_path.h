/* The fast path for reading one key's current value, and for plain writes. These requests go
 * straight to the storage engine or to Raft, without a call of the key-value core (kv/call.h). A
 * read that is served from memory does not even allocate a struct request. Runs on the loop's
 * thread. */
#ifndef TIERKV_API_NATIVE_SHORT_PATH_H
#define TIERKV_API_NATIVE_SHORT_PATH_H

#include "api/native/value_answer.h"
#include "front/loop/request.h"

/* Checks the caller's right, reads the key, and sends the response now or later. */
void short_path_get(h2o_req_t *req, struct loop *loop, const struct value_asked *asked);
/* Reads the key again, and responds. This is the callback of request_reserve(), for a request
 * that has waited for memory for a large response. `reservation` is the reserved memory; if it is NULL, an
 * error is sent. `own` is the parsed request, a struct value_asked in the request's memory pool. */
void short_path_get_again(void *own, h2o_req_t *req, struct loop *loop,
                          struct reservation *reservation);

#define SHORT_PATH_NO_FENCE SIZE_MAX
/* Submits a write whose rights are already checked, and responds with its revision or its error.
 * Takes ownership of `operation`, which may be NULL if it could not be built. `fence` is the index,
 * within the command, of the condition that checks a lock's fencing token, or SHORT_PATH_NO_FENCE.
 */
void short_path_write(h2o_req_t *req, struct loop *loop, struct replica_operation *operation,
                      size_t fence);

#endif
