/* Users, roles and logins: /users, /roles, /auth, /login and /whoami. Any node answers by itself, since a
 * change holds everywhere once it is acknowledged. Runs on the loop's thread. */
#ifndef TIERKV_API_ACCESS_ACCESS_H
#define TIERKV_API_ACCESS_ACCESS_H

#include "front/loop.h"

/* `path` is what follows /users/ or /roles/. */
void users_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);
void roles_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length);
void auth_endpoint(h2o_req_t *req, struct loop *loop);
void login_endpoint(h2o_req_t *req, struct loop *loop);
void whoami_endpoint(h2o_req_t *req, struct loop *loop);
void own_password_endpoint(h2o_req_t *req, struct loop *loop);

#endif
