/* Roles as clients write and read them. Runs on the loop's thread. */
#ifndef TIERKV_API_ACCESS_ROLE_JSON_H
#define TIERKV_API_ACCESS_ROLE_JSON_H

#include "api/access/form.h"
#include "state/grants/change.h"

/* Sets the rights and grants of the change from the body. False: the request was answered. */
bool role_json_read(h2o_req_t *req, struct loop *loop, struct grants_change *change);
/* NULL: out of memory. */
json_t *role_json_write(const struct grants_role *role);

#endif
