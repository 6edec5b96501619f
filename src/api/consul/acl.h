/* Consul's /v1/acl/ endpoints, and its errors for authentication and permissions. No response
 * contains a token. Runs on the event loop's thread. */
#ifndef TIERKV_API_CONSUL_ACL_H
#define TIERKV_API_CONSUL_ACL_H

#include "front/loop/loop.h"

void acl_self_endpoint(h2o_req_t *req, struct loop *loop);
/* Refuses every path below /v1/acl/ other than token/self. The request need not be authenticated.
 */
void acl_other_endpoint(h2o_req_t *req, struct loop *loop);
/* Sends the error as Consul does if `code`, an error code of the native API, concerns credentials
 * or rights. Otherwise sends nothing, and returns false. */
bool acl_answer_error(h2o_req_t *req, struct loop *loop, const char *code, const char *message);

#endif
