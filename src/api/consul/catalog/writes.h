/* Submits changes of the service catalog for Consul's endpoints. Runs on the event loop's thread.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core.
 *
 * builder.h defines the terms.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_WRITES_H
#define TIERKV_API_CONSUL_CATALOG_WRITES_H

#include "api/consul/catalog/builder.h"
#include "front/loop/runner.h"

/* Submits the builder's steps, and responds. If the builder already has an error, responds with
 * that. On success the body is `true` if `says_true` is set, and otherwise empty. */
void catalog_serve_write(h2o_req_t *req, struct loop *loop, const struct builder *builder,
                         bool says_true);
/* Prepares a call that binds a new session to the node and the health checks named in the request's
 * body, so that the session ends if they fail. Use it after the session's lease was granted. If the
 * binding is refused, the call revokes the lease. Overwrites call->context. */
void catalog_session_bind(struct runner *runner);
/* Checks the result of the call that catalog_session_bind() has prepared. If it has failed, sends
 * the error response and returns true. */
bool catalog_write_failed(struct runner *runner);

#endif
