/* etcd's Auth service. There are no users and no roles, and none can be added. The other answers are those
 * of an etcd that has none. */
#ifndef TIERKV_API_ETCD_AUTH_H
#define TIERKV_API_ETCD_AUTH_H

#define AUTH_NO_USERS     "TierKV has no users and no roles: keep its ports in a network that you trust"
#define AUTH_NO_SUCH_USER "etcdserver: user name not found"
#define AUTH_NO_SUCH_ROLE "etcdserver: role name not found"

/* The method of gRPC, the path of JSON, and the answer's code and text. Code 0: only a header. */
#define AUTH_CALLS(X)                                                                              \
    X("Authenticate", "authenticate", 9, "etcdserver: authentication is not enabled")              \
    X("AuthStatus", "status", 0, NULL)                                                             \
    X("AuthEnable", "enable", 9, "etcdserver: root user does not exist")                           \
    X("AuthDisable", "disable", 0, NULL)                                                           \
    X("UserList", "user/list", 0, NULL)                                                            \
    X("UserGet", "user/get", 9, AUTH_NO_SUCH_USER)                                                 \
    X("UserAdd", "user/add", 12, AUTH_NO_USERS)                                                    \
    X("UserDelete", "user/delete", 9, AUTH_NO_SUCH_USER)                                           \
    X("UserChangePassword", "user/changepw", 9, AUTH_NO_SUCH_USER)                                 \
    X("UserGrantRole", "user/grant", 9, AUTH_NO_SUCH_USER)                                         \
    X("UserRevokeRole", "user/revoke", 9, AUTH_NO_SUCH_USER)                                       \
    X("RoleList", "role/list", 0, NULL)                                                            \
    X("RoleGet", "role/get", 9, AUTH_NO_SUCH_ROLE)                                                 \
    X("RoleAdd", "role/add", 12, AUTH_NO_USERS)                                                    \
    X("RoleDelete", "role/delete", 9, AUTH_NO_SUCH_ROLE)                                           \
    X("RoleGrantPermission", "role/grant", 9, AUTH_NO_SUCH_ROLE)                                   \
    X("RoleRevokePermission", "role/revoke", 9, AUTH_NO_SUCH_ROLE)

#endif
