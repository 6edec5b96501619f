/* Calls that change the catalog. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_WRITES_H
#define TIERKV_API_CONSUL_NAMING_WRITES_H

#include "api/consul/naming/form.h"
#include "front/loop/runner.h"

/* Answers the form's error, or carries out its steps. Success is `true`, or an empty answer. */
void naming_write(h2o_req_t *req, struct loop *loop, const struct form *form, bool says_true);
/* Follows the grant of a session's lease: begins a call that binds it to the node and the checks that the request's
 * body names. If that is refused, the call ends the lease. It takes call->context. */
void naming_session_bind(struct runner *runner);
/* When that call is done. True: it has failed, and the request was answered. */
bool naming_write_failed(struct runner *runner);

#endif
