/* /v1/acl/, and refusals in Consul's words. No answer has a token in it. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_ACL_H
#define TIERKV_API_CONSUL_ACL_H

#include "front/loop/loop.h"

void acl_self_endpoint(h2o_req_t *req, struct loop *loop);
/* All other paths below /v1/acl/. It needs no caller. */
void acl_other_endpoint(h2o_req_t *req, struct loop *loop);
/* Answers the error with this code, if it is about credentials or rights. False: nothing was sent. */
bool acl_answer_error(h2o_req_t *req, struct loop *loop, const char *code, const char *message);

#endif
