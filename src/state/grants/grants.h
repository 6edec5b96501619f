/* A `struct grants` is an immutable snapshot of all users, roles and their rights. A change makes a
 * new snapshot, which shares the unchanged users and roles with the old one. Any thread may read,
 * retain and release a snapshot.
 *
 * Each user and role is also stored as a row of the replicated state. rows.h has the format.
 */
#ifndef TIERKV_STATE_GRANTS_GRANTS_H
#define TIERKV_STATE_GRANTS_GRANTS_H

#include "base/container.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define GRANTS_NAME_BYTES_MAX     128  /* Longest user name, role name or token label */
#define GRANTS_BOUND_BYTES_MAX    2049 /* Longest range bound: the longest key plus a NUL */
#define GRANTS_PASSWORD_BYTES_MAX 127  /* Longest password hash, as a string */
#define GRANTS_DIGEST_BYTES       32
#define GRANTS_USERS_MAX          4096
#define GRANTS_ROLES_MAX          1024
#define GRANTS_USER_ROLES_MAX     32
#define GRANTS_USER_TOKENS_MAX    16
#define GRANTS_USER_SETS_MAX      32  /* Role sets of one user. One more replaces the oldest */
#define GRANTS_USER_SIGN_OUTS_MAX 512 /* See grants_user_signed_out() */
#define GRANTS_ROLE_GRANTS_MAX    256

/* The built-in role that has all rights, even if nobody has created it. */
#define GRANTS_ROOT "root"
/* The user whose roles apply to every client, authenticated or not. */
#define GRANTS_ANONYMOUS "anonymous"

enum grants_right {
    /* Rights on keys. Only READ and WRITE also apply to services. */
    GRANTS_RIGHT_READ = 1,
    GRANTS_RIGHT_WRITE = 2,
    GRANTS_RIGHT_WATCH = 4,
    GRANTS_RIGHT_LOCK = 8,
    /* Cluster-wide rights */
    GRANTS_RIGHT_MONITOR = 16, /* Read the status, the members and the metrics */
    GRANTS_RIGHT_JOIN = 32,    /* Add a node, which then gets all data */
    GRANTS_RIGHT_ADMIN = 64,   /* Includes all other rights */
    /* Every authenticated client has this right. No role can grant it. */
    GRANTS_RIGHT_SELF = 128,
    /* Set the formats and schemas of a prefix (state/rules/change.h). GRANTS_RIGHTS_ON_KEYS omits
     * it, so that a role has it only if it was granted by name. */
    GRANTS_RIGHT_SCHEMA = 256,
};
#define GRANTS_RIGHTS_ON_KEYS                                                                      \
    (GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE | GRANTS_RIGHT_WATCH | GRANTS_RIGHT_LOCK)
#define GRANTS_RIGHTS_ON_CLUSTER (GRANTS_RIGHT_MONITOR | GRANTS_RIGHT_JOIN | GRANTS_RIGHT_ADMIN)

/* Returns the name of the lowest bit set in `rights`, such as "read". */
const char *grants_right_name(unsigned rights);

enum grant_space { GRANT_KEYS, GRANT_SERVICES };

/* Rights on the keys or service names in [from, to). With to_len 0 there is no upper bound. */
struct grant {
    enum grant_space space;
    unsigned rights;
    const unsigned char *from, *to;
    size_t from_len, to_len;
};

/* Whether the grant's range is exactly the names that begin with `from`. */
bool grant_is_prefix(const struct grant *grant);
/* Whether the grant may have GRANTS_RIGHT_SCHEMA: it is on a prefix of keys, and includes
 * GRANTS_RIGHT_READ. Whether a write fits a schema can depend on the stored value, so the schema's
 * author could otherwise learn values without that right. */
bool grant_suits_schema(const struct grant *grant);

/* The common first member of a user, a role and an issuer. They are allocated and freed by it. */
struct grants_item {
    atomic_uint references;
    char *name;
    char *row; /* The stored JSON, NUL-terminated */
};

struct grants_role {
    struct grants_item item;
    unsigned rights; /* Cluster-wide rights, as bits of enum grants_right */
    size_t n_grants;
    struct grant *grants; /* Sorted by `space`, then by `from` */
};

struct grants_token {
    /* SHA-256 of the token's secret. Its first 8 bytes are the token's id. */
    unsigned char digest[GRANTS_DIGEST_BYTES];
    char label[GRANTS_NAME_BYTES_MAX + 1];
    uint64_t expires_ms; /* By the cluster's clock, like a key's expiry; 0 means never */
};

struct grants_user {
    struct grants_item item;
    char password[GRANTS_PASSWORD_BYTES_MAX + 1]; /* The password's hash; empty if none */
    uint64_t password_id;                         /* Changes whenever the password is set */
    /* 0 for a local user. For the user of an issuer (issuer.h), the snapshot's version after its
     * last recorded sign-in. Its `password` is no hash, but a random secret. */
    uint64_t signed_in;
    size_t n_roles, n_tokens;
    char (*roles)[GRANTS_NAME_BYTES_MAX + 1]; /* Role names, sorted */
    struct grants_token *tokens;
    /* Machines that share a name can have different roles. Each such *role set* has its own secret.
     * The fields above have the newest one, and `others` the earlier ones. Those look like the same
     * user with other roles and another secret, and have no row, sign-outs or others. */
    size_t n_others;
    struct grants_user *others;
    size_t n_signed_out;
    uint64_t *signed_out; /* The numbers of sessions that a sign-out has ended, sorted */
};

struct grants_items {
    size_t n;
    struct grants_item **items; /* Sorted by name */
};

struct grants_token_place {
    const struct grants_token *token;
    const struct grants_user *user;
};

struct grants {
    atomic_uint references;
    uint64_t version; /* Number of changes so far */
    /* Access control is enabled for all clients. If false, trusted clients, such as those on this
     * machine, may do everything, and only the others' rights are checked. */
    bool enabled;
    /* Part of the key that signs session tokens, so that no other cluster with the same users
     * accepts them. A reset of the cluster sets it to the new id. 0 means none. */
    uint64_t session_salt;
    struct grants_items users, roles, issuers;
    size_t n_tokens;
    struct grants_token_place *tokens; /* The tokens of all users, sorted by digest */
    uint64_t first_expiry_ms;          /* The earliest expiry of a token; 0 if none expires */
    bool has_token_twice; /* The last change has added a token with the id of another */
    /* A user who was an administrator after the last change, or "". Searches for one try this user
     * first, which never changes their result. It is not stored. */
    char admin[GRANTS_NAME_BYTES_MAX + 1];
    /* The user whom the last change has removed to make room, or "". It is not stored. */
    char evicted[GRANTS_NAME_BYTES_MAX + 1];
};

/* Returns a static snapshot without users and roles. Retaining or releasing it has no effect. */
struct grants *grants_empty(void);
struct grants *grants_retain(struct grants *grants);
/* Drops a reference, and frees the snapshot if it was the last. `grants` may be NULL. */
void grants_release(struct grants *grants);

/* Look up a user, a role or a token. The result is NULL if it does not exist, and otherwise valid
 * as long as `grants`. */
const struct grants_user *grants_user(const struct grants *grants, const char *name);
const struct grants_role *grants_role(const struct grants *grants, const char *name);
const struct grants_token_place *grants_token(const struct grants *grants,
                                              const unsigned char digest[GRANTS_DIGEST_BYTES]);

static inline const struct grants_user *grants_user_at(const struct grants *grants, size_t i)
{
    return container_of(grants->users.items[i], struct grants_user, item);
}

static inline const struct grants_role *grants_role_at(const struct grants *grants, size_t i)
{
    return container_of(grants->roles.items[i], struct grants_role, item);
}

static inline bool grants_user_is_local(const struct grants_user *user)
{
    return user->signed_in == 0;
}

/* Returns one of the user's role sets. `i` is at most user->n_others, which gives the newest. */
static inline const struct grants_user *grants_user_set_at(const struct grants_user *user, size_t i)
{
    return i < user->n_others ? &user->others[i] : user;
}

/* Whether a sign-out has ended the session with this number. If the user's list of sign-outs is
 * full, all sessions with a lower number than those listed count as ended too. The number 0 stands
 * for no session, and never ends. */
bool grants_user_signed_out(const struct grants_user *user, uint64_t session);
/* Returns a number for a new session. It is above those of all the user's sign-outs, so sessions
 * that began long ago have the lowest numbers. `random` keeps concurrent sessions apart. */
uint64_t grants_user_session_number(const struct grants_user *user, uint32_t random);

/* Whether the role was added, or is GRANTS_ROOT. */
bool grants_role_exists(const struct grants *grants, const char *name);
bool grants_user_has_role(const struct grants_user *user, const char *role);
uint64_t grants_token_id(const struct grants_token *token);
/* Whether one of the user's own roles has GRANTS_RIGHT_ADMIN. */
bool grants_is_admin(const struct grants *grants, const struct grants_user *user);
/* Whether `name` consists of 1 to GRANTS_NAME_BYTES_MAX bytes of UTF-8 without control characters.
 */
bool grants_name_valid(const char *name, size_t n);
/* Writes the exclusive upper bound of the keys with this prefix to `ret_end`. Returns the bound's
 * length, which is at most `n`, or 0 if there is no upper bound. */
size_t grants_prefix_end(const void *prefix, size_t n, unsigned char *ret_end);

#endif
