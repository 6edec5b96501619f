/* Converts roles to and from the JSON of /roles. Runs on the event loop's thread. */
#ifndef TIERKV_API_ACCESS_ROLE_JSON_H
#define TIERKV_API_ACCESS_ROLE_JSON_H

#include "api/access/input.h"
#include "state/grants/change.h"

/* Parses the request's body into change->rights (rights on the cluster) and change->grants (rights
 * on ranges of keys or service names). Returns false if it has sent an error response. */
bool role_json_read(h2o_req_t *req, struct loop *loop, struct grants_change *change);
/* Returns the role as a new JSON object, or NULL if out of memory. */
json_t *role_json_write(const struct grants_role *role);

#endif
