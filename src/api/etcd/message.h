/* etcd's errors, and plain structs for those of its messages that core/kv/request.h does not cover.
 * All byte strings live in the request's arena. */
#ifndef TIERKV_API_ETCD_MESSAGE_H
#define TIERKV_API_ETCD_MESSAGE_H

#include "core/kv/request.h"

/* All errors, as X(identifier, gRPC status code, message). Clients recognize errors by their exact
 * messages. For a message of etcd, clientv3 even takes the code from its own table, and retries a
 * read only if that code is 14. So an error has etcd's message only together with etcd's code. */
#define ETCD_ERRORS(X)                                                                             \
    X(ETCD_EMPTY_KEY, 3, "etcdserver: key is not provided")                                        \
    X(ETCD_KEY_NOT_FOUND, 3, "etcdserver: key not found")                                          \
    X(ETCD_VALUE_PROVIDED, 3, "etcdserver: value is provided")                                     \
    X(ETCD_LEASE_PROVIDED, 3, "etcdserver: lease is provided")                                     \
    X(ETCD_TOO_MANY_OPS, 3, "etcdserver: too many operations in txn request")                      \
    X(ETCD_DUPLICATE_KEY, 3, "etcdserver: duplicate key given in txn request")                     \
    X(ETCD_INVALID_SORT, 3, "etcdserver: invalid sort option")                                     \
    X(ETCD_INVALID_COMPARE, 3, "etcdserver: invalid comparison")                                   \
    X(ETCD_TOO_LARGE, 3, "etcdserver: request is too large")                                       \
    X(ETCD_KEY_TOO_LONG, 3, "etcdserver: key is longer than 2048 bytes")                           \
    X(ETCD_TOO_MANY_KEYS, 3,                                                                       \
      "etcdserver: the range has more than 65536 keys, or 16 MiB of keys: delete it in parts")     \
    X(ETCD_NESTED, 3, "etcdserver: transactions are nested more than 32 deep")                     \
    X(ETCD_BREAKS_RULE, 3, "etcdserver: a value breaks a rule")                                    \
    X(ETCD_OVER_QUOTA, 8, "etcdserver: a rule's quota is used up")                                 \
    X(ETCD_IMPORTING, 14,                                                                          \
      "etcdserver: an import is filling this cluster: try again when it has ended")                \
    X(ETCD_FORMING, 14,                                                                            \
      "etcdserver: the cluster takes no writes until more nodes of initial_cluster have joined")   \
    X(ETCD_COMPACTED, 11, "etcdserver: mvcc: required revision has been compacted")                \
    X(ETCD_FUTURE_REVISION, 11, "etcdserver: mvcc: required revision is a future revision")        \
    X(ETCD_NO_SPACE, 8, "etcdserver: mvcc: database space exceeded")                               \
    X(ETCD_BUSY, 8, "etcdserver: too many requests")                                               \
    X(ETCD_RANGE_CHANGES, 8,                                                                       \
      "etcdserver: the answer is too large to read during writes without a history "               \
      "(history-bytes): set a limit, or a lower one")                                              \
    /* Keep "larger than max" below: it makes `tierkv import` retry with fewer keys */             \
    X(ETCD_NO_ROOM, 8,                                                                             \
      "etcdserver: the answer is too large for the memory of this member (buffers-bytes-max): "    \
      "set a limit, or a lower one, or raise that setting (answer larger than max)")               \
    X(ETCD_LEASE_NOT_FOUND, 5, "etcdserver: requested lease not found")                            \
    X(ETCD_LEASE_EXISTS, 9, "etcdserver: lease already exists")                                    \
    X(ETCD_LEASE_TTL_TOO_LARGE, 11, "etcdserver: too large lease TTL")                             \
    X(ETCD_NO_MEMBER, 5, "etcdserver: member not found")                                           \
    X(ETCD_TOO_FEW_MEMBERS, 9,                                                                     \
      "etcdserver: re-configuration failed due to not enough started members")                     \
    X(ETCD_HISTORY_NEEDED, 9,                                                                      \
      "etcdserver: the member may have history that no other has copied yet: let it run until "    \
      "tierkv health says healthy. tierkv members remove --force gives that history up")           \
    X(ETCD_NO_LEARNER, 9, "etcdserver: can only promote a learner member")                         \
    X(ETCD_LEARNER_BEHIND, 9,                                                                      \
      "etcdserver: can only promote a learner member which is in sync with leader")                \
    X(ETCD_NOT_LEADER, 9, "etcdserver: not leader")                                                \
    X(ETCD_BAD_TRANSFEREE, 9, "etcdserver: bad leader transferee")                                 \
    X(ETCD_NOT_ELECTED, 2, "election: not leader")                                                 \
    X(ETCD_NONE_ELECTED, 2, "election: no leader")                                                 \
    X(ETCD_NO_LEADER_KEY, 2, "\"leader\" field must be provided")                                  \
    X(ETCD_SESSION_EXPIRED, 2, "mutex: session is expired")                                        \
    X(ETCD_NO_IDENTITY, 3, "etcdserver: user name is empty")                                       \
    X(ETCD_INVALID_TOKEN, 16, "etcdserver: invalid auth token")                                    \
    X(ETCD_NO_ADMIN_YET, 16,                                                                       \
      "etcdserver: this cluster has no administrator yet: add one on a node's own machine, or "    \
      "with the certificate of root")                                                              \
    X(ETCD_DENIED, 7, "etcdserver: permission denied")                                             \
    X(ETCD_AUTH_FAILED, 3, "etcdserver: authentication failed, invalid user ID or password")       \
    X(ETCD_LOGINS_SLOWED, 8,                                                                       \
      "etcdserver: too many wrong passwords came from this address: wait, and try again")          \
    X(ETCD_LOGINS_BUSY, 14, "etcdserver: too many logins wait on this member: try again")          \
    X(ETCD_AUTH_NOT_ENABLED, 9, "etcdserver: authentication is not enabled")                       \
    X(ETCD_NO_ROOT_USER, 9, "etcdserver: root user does not exist")                                \
    X(ETCD_NO_ROOT_ROLE, 9, "etcdserver: root user does not have root role")                       \
    X(ETCD_USER_EXISTS, 9, "etcdserver: user name already exists")                                 \
    X(ETCD_NO_USER, 9, "etcdserver: user name not found")                                          \
    X(ETCD_ROLE_EXISTS, 9, "etcdserver: role name already exists")                                 \
    X(ETCD_NO_ROLE, 9, "etcdserver: role name not found")                                          \
    X(ETCD_EMPTY_USER, 3, "etcdserver: user name is empty")                                        \
    X(ETCD_EMPTY_ROLE, 3, "etcdserver: role name is empty")                                        \
    X(ETCD_ROLE_NOT_HELD, 9, "etcdserver: role is not granted to the user")                        \
    X(ETCD_NO_PERMISSION_GIVEN, 3, "etcdserver: permission not given")                             \
    X(ETCD_PERMISSION_NOT_HELD, 9, "etcdserver: permission is not granted to the role")            \
    X(ETCD_INVALID_AUTH_CHANGE, 3, "etcdserver: invalid auth management")                          \
    X(ETCD_LOCKOUT, 9,                                                                             \
      "etcdserver: no administrator could sign in afterwards: give one a password, or send this "  \
      "change with the certificate of one who stays")                                              \
    X(ETCD_INVALID_NAME, 3,                                                                        \
      "etcdserver: a name has at most 128 bytes of UTF-8, no control characters, no blank at "     \
      "either end, and is not . or ..")                                                            \
    X(ETCD_LONG_PASSWORD, 3, "etcdserver: a password has at most 1024 bytes")                      \
    X(ETCD_TOO_MANY_GRANTS, 9,                                                                     \
      "etcdserver: the limits are 4096 users, 1024 roles, 32 roles of a user, and 256 "            \
      "permissions of a role")                                                                     \
    X(ETCD_FILES_HELD, 9, "etcdserver: a backup or a state transfer needs the files: try again")   \
    X(ETCD_NO_LEADER, 14, "etcdserver: no leader")                                                 \
    X(ETCD_TIMEOUT, 14, "etcdserver: request timed out")                                           \
    X(ETCD_COLD_DISK, 14, "etcdserver: the cold disk of this member does not work")                \
    X(ETCD_DAMAGED, 14,                                                                            \
      "etcdserver: the stored value is damaged on this member, and no good copy was found so "     \
      "far. "                                                                                      \
      "If tierkv health names the key for every member, write or delete the key")                  \
    X(ETCD_REPAIR_WAITS, 14,                                                                       \
      "etcdserver: the stored value is damaged, and its repair waits for a member that does not "  \
      "answer: try again")                                                                         \
    X(ETCD_INDEX_DAMAGED, 14,                                                                      \
      "etcdserver: the index of this member is damaged: ask another member, or see tierkv health " \
      "if there is none")                                                                          \
    X(ETCD_STOPPED, 14, "etcdserver: server stopped")                                              \
    X(ETCD_UNAVAILABLE, 14, "etcdserver: this member cannot serve the request now")

enum etcd_error {
    ETCD_OK,
#define X(name, code, text) name,
    ETCD_ERRORS(X)
#undef X
};
int etcd_error_code(enum etcd_error error);
const char *etcd_error_text(enum etcd_error error);

/* The maximum nesting depth of transactions. Each decoder of requests must enforce it. */
#define ETCD_DEPTH_MAX 32

enum etcd_alarm_action { ETCD_ALARM_GET, ETCD_ALARM_ACTIVATE };

/* The struct shared by all requests that have only numbers and flags, such as LeaseGrant. */
struct etcd_numbers {
    int64_t id, ttl, revision;
    enum etcd_alarm_action action;
    bool flag;
};

/* ---- Users and roles ---- */

/* The methods of the Auth service, as X(identifier, gRPC method, JSON path after auth/, rights).
 * The caller needs one of the rights. */
#define ETCD_AUTH_CALLS(X)                                                                         \
    X(AUTH_AUTHENTICATE, "Authenticate", "authenticate", ROUTE_RIGHTS_PUBLIC)                      \
    X(AUTH_STATUS, "AuthStatus", "status", ROUTE_RIGHTS_PUBLIC)                                    \
    X(AUTH_ENABLE, "AuthEnable", "enable", GRANTS_RIGHT_ADMIN)                                     \
    X(AUTH_DISABLE, "AuthDisable", "disable", GRANTS_RIGHT_ADMIN)                                  \
    X(AUTH_USER_LIST, "UserList", "user/list", GRANTS_RIGHT_ADMIN)                                 \
    X(AUTH_USER_GET, "UserGet", "user/get", GRANTS_RIGHT_SELF)                                     \
    X(AUTH_USER_ADD, "UserAdd", "user/add", GRANTS_RIGHT_ADMIN)                                    \
    X(AUTH_USER_DELETE, "UserDelete", "user/delete", GRANTS_RIGHT_ADMIN)                           \
    X(AUTH_USER_PASSWORD, "UserChangePassword", "user/changepw", GRANTS_RIGHT_ADMIN)               \
    X(AUTH_USER_GRANT, "UserGrantRole", "user/grant", GRANTS_RIGHT_ADMIN)                          \
    X(AUTH_USER_REVOKE, "UserRevokeRole", "user/revoke", GRANTS_RIGHT_ADMIN)                       \
    X(AUTH_ROLE_LIST, "RoleList", "role/list", GRANTS_RIGHT_ADMIN)                                 \
    X(AUTH_ROLE_GET, "RoleGet", "role/get", GRANTS_RIGHT_SELF)                                     \
    X(AUTH_ROLE_ADD, "RoleAdd", "role/add", GRANTS_RIGHT_ADMIN)                                    \
    X(AUTH_ROLE_DELETE, "RoleDelete", "role/delete", GRANTS_RIGHT_ADMIN)                           \
    X(AUTH_ROLE_GRANT, "RoleGrantPermission", "role/grant", GRANTS_RIGHT_ADMIN)                    \
    X(AUTH_ROLE_REVOKE, "RoleRevokePermission", "role/revoke", GRANTS_RIGHT_ADMIN)

enum etcd_auth_verb {
#define X(verb, method, path, rights) verb,
    ETCD_AUTH_CALLS(X)
#undef X
        AUTH_VERBS_N
};

enum etcd_permission_type { ETCD_READ, ETCD_WRITE, ETCD_READ_WRITE };

struct etcd_permission {
    enum etcd_permission_type type;
    struct kv_bytes key, range_end;
};

/* A request to the Auth service, followed by the fields of its response. */
struct etcd_auth {
    enum etcd_auth_verb verb;
    struct kv_bytes name; /* The name of the user or role */
    struct kv_bytes password, role;
    struct kv_bytes ignored; /* Receives a password hash sent by the client, which is never used */
    bool no_password, has_permission;
    struct etcd_permission permission;

    const char *password_hash; /* The hash of `password`, which auth.c computes */

    bool enabled;
    uint64_t version;
    struct kv_bytes token;
    struct kv_bytes *names; /* The listed user or role names */
    size_t n_names;
    struct etcd_permission *permissions;
    size_t n_permissions;
};

/* ---- Responses ---- */

struct etcd_header {
    uint64_t cluster_id, member_id, revision, raft_term;
};

struct etcd_lease_answer {
    uint64_t id;
    int64_t ttl, granted_ttl; /* In seconds. `ttl` is -1 if LeaseTimeToLive finds no lease */
    struct kv_bytes *keys;
    size_t n_keys;
};

#endif
