/* The one place that decides who may do what: for all APIs, DNS and peers. Pure; any thread. */
#ifndef TIERKV_STATE_GRANTS_AUTHORIZE_H
#define TIERKV_STATE_GRANTS_AUTHORIZE_H

#include "state/grants/grants.h"

enum identity_kind {
    IDENTITY_NONE,
    IDENTITY_WRONG, /* It has shown credentials that are not valid */
    IDENTITY_CERTIFICATE,
    IDENTITY_TOKEN,
    IDENTITY_PASSWORD, /* Or a login with it */
    IDENTITY_NODE,     /* By its certificate. It may monitor, and join under its own name */
};

/* Who asks. It holds only as long as its user, and its token or password: so keep it, and ask again. */
struct client_identity {
    enum identity_kind kind;
    /* Until rights are checked for everybody, it may do everything: it is on this machine, or the node
     * is open to all */
    bool trusted;
    uint64_t proof; /* The id of the token, or the user's password_id */
    char name[GRANTS_NAME_BYTES_MAX + 1];
};

enum scope_shape {
    SCOPE_CLUSTER,
    SCOPE_ONE,   /* The name `from` */
    SCOPE_RANGE, /* All from `from` on and before `to`. to_len 0: there is no end */
    SCOPE_SOME,  /* At least one name, whichever */
    SCOPE_NODE,  /* The cluster, for the node named `from` */
};

struct scope {
    enum scope_shape shape;
    enum grant_space space;
    const void *from, *to;
    size_t from_len, to_len;
};

static inline struct scope scope_key(const void *key, size_t key_len)
{
    return (struct scope){.shape = SCOPE_ONE, .from = key, .from_len = key_len};
}

static inline struct scope scope_keys(const void *from, size_t from_len, const void *to,
                                      size_t to_len)
{
    return (struct scope){SCOPE_RANGE, GRANT_KEYS, from, to, from_len, to_len};
}

static inline struct scope scope_service(const char *name, size_t n)
{
    return (struct scope){.shape = SCOPE_ONE, .space = GRANT_SERVICES, .from = name, .from_len = n};
}

enum verdict {
    VERDICT_ALLOWED,
    VERDICT_UNKNOWN, /* There is no identity, or it no longer holds: 401 */
    VERDICT_DENIED,  /* 403 */
};

/* Whether the identity has one of these rights on everything in the scope. */
enum verdict authorize(const struct grants *grants, const struct client_identity *identity,
                       unsigned rights, struct scope scope);

/* For lists: narrows a SCOPE_RANGE to its first part on which the identity has one of these rights. The
 * next part lies behind that one's end. The bounds then point into the old ones or into `grants`. False:
 * there is no such part. */
bool authorize_part(const struct grants *grants, const struct client_identity *identity,
                    unsigned rights, struct scope *scope);

/* Whether rights are checked for this identity at all. */
static inline bool identity_is_checked(const struct grants *grants,
                                       const struct client_identity *identity)
{
    return grants->enabled || !identity->trusted;
}

/* Whether its user, and its token or password, are still there. */
bool identity_holds(const struct grants *grants, const struct client_identity *identity);
/* A certificate for the name root has all rights until there is such a user, or until rights are checked
 * for everybody. So the first user can be added from another machine. If a salvage has left no administrator, that
 * certificate has all rights again, but only from a trusted address. */
bool identity_is_founder(const struct grants *grants, const struct client_identity *identity);

struct held_rights {
    unsigned rights; /* On the cluster */
    size_t n;
    const struct grants_role *roles[2 * GRANTS_USER_ROLES_MAX];
};

/* All that the identity may do. False: it does not hold. */
bool identity_rights(const struct grants *grants, const struct client_identity *identity,
                     struct held_rights *ret_held);

#endif
