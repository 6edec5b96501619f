/* Reads the body of PUT /rules/NAME. Runs on the loop's thread. */
#ifndef TIERKV_API_ACCESS_RULE_BODY_H
#define TIERKV_API_ACCESS_RULE_BODY_H

#include "front/loop/loop.h"
#include "state/rules/rules.h"

/* The rule's texts lie in the request's pool. Its schema is JSON, but not yet known to be a schema. False: the request
 * was answered. */
bool rule_body_read(h2o_req_t *req, struct loop *loop, const char *name, struct rule *ret_rule);

#endif
