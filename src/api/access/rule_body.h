/* Parses the body of PUT /rules/NAME. Runs on the event loop's thread. */
#ifndef TIERKV_API_ACCESS_RULE_BODY_H
#define TIERKV_API_ACCESS_RULE_BODY_H

#include "front/loop/loop.h"
#include "state/rules/rules.h"

/* Parses the body into *ret_rule, whose strings live in the request's pool. The rule's schema is
 * valid JSON, but the caller must still check that it is a valid JSON Schema. Returns false if it
 * has sent an error response. */
bool rule_body_read(h2o_req_t *req, struct loop *loop, const char *name, struct rule *ret_rule);

#endif
