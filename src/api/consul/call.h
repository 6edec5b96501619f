/* Calls of the core (kv/kv.h) for Consul's endpoints. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_CALL_H
#define TIERKV_API_CONSUL_CALL_H

#include "api/consul/query.h"
#include "front/loop/runner.h"

/* As runner_new(), with a new request. The call reads at the level of the options; NULL: at the default one.
 * Returns NULL if the request was answered. */
void *consul_call_new(h2o_req_t *req, struct loop *loop, const struct query_read *options,
                      size_t bytes, runner_done *done);
/* Makes the call a blocking query of this key or prefix if the options name an index, and runs it. */
void consul_call_run(struct runner *runner, const struct query_read *options, h2o_iovec_t key,
                     bool is_prefix);
/* True: the call has failed, and the request was answered. */
bool consul_call_failed(struct runner *runner);
/* Sends 200 with `before`, the blob and `after`, as JSON. Takes over the reference. NULL: out of memory. */
void consul_call_answer(struct runner *runner, const char *before, struct blob *blob,
                        const char *after);

#endif
