/* A PUT that must look something up first: the keys of its lease, or the value that its key had earlier. Runs
 * on the loop's thread. */
#ifndef TIERKV_API_NATIVE_PUT_H
#define TIERKV_API_NATIVE_PUT_H

#include "api/native/change.h"

/* Answers the request, now or later. Copies the change. The operation's key and value lie in the request's
 * pool. */
void put_prepare(h2o_req_t *req, struct loop *loop, const struct change *change,
                 const struct command_op *op);

#endif
