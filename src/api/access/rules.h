/* The endpoints of /rules, which manage the rules for key prefixes. Any node answers from its own
 * state. Runs on the event loop's thread. */
#ifndef TIERKV_API_ACCESS_RULES_H
#define TIERKV_API_ACCESS_RULES_H

#include "front/http/write.h"

void rules_endpoint(h2o_req_t *req, struct loop *loop);
/* GET /rules/NAME. `path` is the rest of the URL path after /rules/. */
void rule_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);
void rule_put_endpoint(const struct write_request *write);
void rule_remove_endpoint(const struct write_request *write);

#endif
