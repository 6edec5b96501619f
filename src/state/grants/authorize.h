/* Authorization: the one place that decides who may do what, for all APIs, DNS and peers. `grants`
 * is a snapshot of all users and roles. The functions are pure, and any thread may call them. */
#ifndef TIERKV_STATE_GRANTS_AUTHORIZE_H
#define TIERKV_STATE_GRANTS_AUTHORIZE_H

#include "state/grants/grants.h"

enum grants_identity_kind {
    GRANTS_IDENTITY_NONE,
    GRANTS_IDENTITY_WRONG, /* The client sent invalid credentials */
    GRANTS_IDENTITY_CERTIFICATE,
    GRANTS_IDENTITY_TOKEN,
    GRANTS_IDENTITY_PASSWORD, /* A password, or a session token obtained with a password */
    /* A node's certificate. The node may monitor, and join under its own name */
    GRANTS_IDENTITY_NODE,
};

/* The authenticated sender of a request. An identity becomes invalid when its user, token or
 * password is removed, or its session ends. So cache the identity, not a verdict, and
 * authorize each use again. */
struct grants_identity {
    enum grants_identity_kind kind;
    /* The client may do everything while access control is disabled: it connects from this machine,
     * or the node is open to all. */
    bool trusted;
    /* Identifies the credential that the client used: the id of the API token, or the user's
     * password_id, which changes with each new password. */
    uint64_t proof;
    /* The Unix time at which the client's session token expires; 0 for never. The functions of this
     * file have no clock, so front/loop/caller.h checks it. */
    uint64_t session_end_ms;
    char name[GRANTS_NAME_BYTES_MAX + 1];
    uint64_t session;      /* The number in a session token; 0 for all other credentials */
    uint64_t session_salt; /* With `session`: the salt under which the token was verified */
};

enum grants_scope_shape {
    GRANTS_SCOPE_CLUSTER,
    GRANTS_SCOPE_ONE,   /* The single key or service name `from` */
    GRANTS_SCOPE_RANGE, /* All names in [from, to). With to_len 0 there is no upper bound */
    GRANTS_SCOPE_SOME,  /* A right on at least one key or service, whichever it is, is enough. */
    GRANTS_SCOPE_NODE,  /* An action on the cluster that concerns the node named `from` */
};

struct grants_scope {
    enum grants_scope_shape shape;
    enum grant_space space;
    const void *from, *to;
    size_t from_len, to_len;
};

static inline struct grants_scope grants_scope_key(const void *key, size_t key_len)
{
    return (struct grants_scope){.shape = GRANTS_SCOPE_ONE, .from = key, .from_len = key_len};
}

static inline struct grants_scope grants_scope_keys(const void *from, size_t from_len,
                                                    const void *to, size_t to_len)
{
    return (struct grants_scope){GRANTS_SCOPE_RANGE, GRANT_KEYS, from, to, from_len, to_len};
}

static inline struct grants_scope grants_scope_service(const char *name, size_t n)
{
    return (struct grants_scope){
        .shape = GRANTS_SCOPE_ONE, .space = GRANT_SERVICES, .from = name, .from_len = n};
}

enum grants_verdict {
    GRANTS_VERDICT_ALLOWED,
    GRANTS_VERDICT_UNKNOWN, /* The credentials are missing or no longer valid: HTTP 401 */
    GRANTS_VERDICT_DENIED,  /* The client is known, but lacks the right: HTTP 403 */
};

/* Whether the identity has one of these rights on everything in the scope. */
enum grants_verdict authorize(const struct grants *grants, const struct grants_identity *identity,
                              unsigned rights, struct grants_scope scope);

/* Narrows a GRANTS_SCOPE_RANGE to its first contiguous part on which the identity has one of
 * `rights`. To list all permitted keys, call it again from the end of that part. The new bounds
 * point into the old bounds or into `grants`. Returns false if no part is permitted. */
bool authorize_part(const struct grants *grants, const struct grants_identity *identity,
                    unsigned rights, struct grants_scope *scope);

/* Returns the role that gives the identity GRANTS_RIGHT_SCHEMA on the shortest prefix of `name`,
 * and stores the length of that prefix. Returns NULL if there is none. GRANTS_RIGHT_ADMIN does not
 * count here.
 */
const struct grants_role *authorize_schema(const struct grants *grants,
                                           const struct grants_identity *identity, const char *name,
                                           size_t *ret_prefix_len);

/* Whether rights are checked for this identity at all. */
static inline bool grants_identity_is_checked(const struct grants *grants,
                                              const struct grants_identity *identity)
{
    return grants->enabled || !identity->trusted;
}

/* Returns the identity's user, with the role set of the identity's own sign-in. Returns NULL if
 * there is none. It does not check the credentials. */
const struct grants_user *grants_identity_user(const struct grants *grants,
                                               const struct grants_identity *identity);
/* Whether the identity is still valid: its token or password still belongs to its user, and its
 * session has not signed out. */
bool grants_identity_holds(const struct grants *grants, const struct grants_identity *identity);
/* Whether the identity has all rights so that it can create the first administrator, even from
 * another machine. This applies to a certificate for the name "root", until the user root exists or
 * access control is enabled. If a salvage of damaged data has left no administrator, the
 * certificate has all rights again, but only from a trusted address. */
bool grants_identity_is_founder(const struct grants *grants,
                                const struct grants_identity *identity);
/* Returns the user name that the client has proved with a certificate, or NULL. It is borrowed from
 * `identity`. */
const char *grants_identity_certified(const struct grants_identity *identity);

struct grants_held_rights {
    unsigned rights; /* Cluster-wide rights; the rights on ranges are in `roles` */
    size_t n;
    const struct grants_role *roles[2 * GRANTS_USER_ROLES_MAX];
};

/* Collects all rights and roles of the identity. Returns false if its credentials are not valid. */
bool grants_identity_rights(const struct grants *grants, const struct grants_identity *identity,
                            struct grants_held_rights *ret_held);

#endif
