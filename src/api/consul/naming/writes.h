/* Sends the steps of a request to the leader, and answers. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_NAMING_WRITES_H
#define TIERKV_API_CONSUL_NAMING_WRITES_H

#include "api/consul/naming/form.h"
#include "front/request.h"

/* Answers the form's error, or carries out its steps. Success is `true`, or an empty answer. */
void naming_write(h2o_req_t *req, struct loop *loop, const struct form *form, bool says_true);
/* For a session whose lease was just made: binds it to the node and the checks that the request's body
 * names. Then calls `bound`, perhaps at once. If that is refused, it ends the lease and answers. */
void naming_session_bind(struct request *request, uint64_t lease,
                         void (*bound)(struct request *request));

#endif
