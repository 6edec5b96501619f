/* The short path: the present value of one key, and plain writes, need no call of the core. A read that the hot tier
 * answers does not even need a struct request. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_SHORT_PATH_H
#define TIERKV_API_NATIVE_SHORT_PATH_H

#include "api/native/value_answer.h"
#include "front/loop/request.h"

/* Checks the right, and answers now or later. */
void short_path_get(h2o_req_t *req, struct loop *loop, const struct value_asked *asked);
/* For room_await(), with a struct value_asked in the request's pool: reads the key again. */
void short_path_get_again(void *own, h2o_req_t *req, struct loop *loop, struct room *room);

#define SHORT_PATH_NO_FENCE SIZE_MAX
/* Takes over a write that the caller may make, or NULL. Answers with its revision, or with why it has failed.
 * `fence` is the place of the guard of a lock's token in its command. */
void short_path_write(h2o_req_t *req, struct loop *loop, struct replica_operation *operation,
                      size_t fence);

#endif
