/* Users, roles and what they may do, as of one moment. A struct grants never changes: a change makes a new
 * one, which shares the other users and roles. Any thread may read it, and count references.
 *
 * Each user and role is also a row of the replicated state. rows.h has their format. */
#ifndef TIERKV_STATE_GRANTS_GRANTS_H
#define TIERKV_STATE_GRANTS_GRANTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GRANTS_NAME_BYTES_MAX     128  /* Of a user, a role, and the label of a token */
#define GRANTS_BOUND_BYTES_MAX    2049 /* The longest key, and a NUL behind it */
#define GRANTS_PASSWORD_BYTES_MAX 127  /* Of its hash, as text */
#define GRANTS_DIGEST_BYTES       32
#define GRANTS_USERS_MAX          4096
#define GRANTS_ROLES_MAX          1024
#define GRANTS_USER_ROLES_MAX     32
#define GRANTS_USER_TOKENS_MAX    16
#define GRANTS_ROLE_GRANTS_MAX    256

/* The role that has all rights, whether it was added or not. */
#define GRANTS_ROOT "root"
/* The user whose roles hold for everybody, with or without an identity. */
#define GRANTS_ANONYMOUS "anonymous"

enum right {
    /* On keys. Services know the first two */
    RIGHT_READ = 1,
    RIGHT_WRITE = 2,
    RIGHT_WATCH = 4,
    RIGHT_LOCK = 8,
    /* On the cluster */
    RIGHT_MONITOR = 16, /* Status, members, metrics */
    RIGHT_JOIN = 32,    /* Add a node, which then gets all data */
    RIGHT_ADMIN = 64,   /* Everything */
    /* Whoever has an identity has this right. No role grants it */
    RIGHT_SELF = 128,
};
#define RIGHTS_ON_KEYS    (RIGHT_READ | RIGHT_WRITE | RIGHT_WATCH | RIGHT_LOCK)
#define RIGHTS_ON_CLUSTER (RIGHT_MONITOR | RIGHT_JOIN | RIGHT_ADMIN)

/* The name of the lowest of these rights, such as "read". */
const char *right_name(unsigned rights);

enum grant_space { GRANT_KEYS, GRANT_SERVICES };

/* Rights on the names from `from` on and before `to`. to_len 0: there is no end. */
struct grant {
    enum grant_space space;
    unsigned rights;
    const unsigned char *from, *to;
    size_t from_len, to_len;
};

/* What users and roles begin with. */
struct grants_item {
    atomic_uint references;
    char *name;
    char *row; /* As it is stored; ends with a NUL */
};

struct grants_role {
    struct grants_item item; /* First */
    unsigned rights;         /* On the cluster */
    size_t n_grants;
    struct grant *grants; /* By space and `from` */
};

struct grants_token {
    unsigned char
        digest[GRANTS_DIGEST_BYTES]; /* SHA-256 of the secret. It begins with the token's id */
    char label[GRANTS_NAME_BYTES_MAX + 1];
};

struct grants_user {
    struct grants_item item;                      /* First */
    char password[GRANTS_PASSWORD_BYTES_MAX + 1]; /* Its hash; empty: there is none */
    uint64_t password_id; /* Another one after each change of the password */
    size_t n_roles, n_tokens;
    char (*roles)[GRANTS_NAME_BYTES_MAX + 1]; /* Sorted */
    struct grants_token *tokens;
};

struct grants_items {
    size_t n;
    struct grants_item **items; /* By name */
};

struct grants_token_place {
    const struct grants_token *token;
    const struct grants_user *user;
};

struct grants {
    atomic_uint references;
    uint64_t version; /* Counts the changes; 0: there was none */
    bool
        enabled; /* Rights are checked for everybody. Else only for strangers: see struct identity */
    struct grants_items users, roles;
    size_t n_tokens;
    struct grants_token_place *tokens; /* By digest */
};

/* Without users and roles. It needs no memory, and its references do not count. */
struct grants *grants_empty(void);
struct grants *grants_retain(struct grants *grants);
/* `grants` may be NULL. */
void grants_release(struct grants *grants);

/* These return NULL if there is none. Results are valid as long as `grants`. */
const struct grants_user *grants_user(const struct grants *grants, const char *name);
const struct grants_role *grants_role(const struct grants *grants, const char *name);
const struct grants_token_place *grants_token(const struct grants *grants,
                                              const unsigned char digest[GRANTS_DIGEST_BYTES]);

static inline const struct grants_user *grants_user_at(const struct grants *grants, size_t i)
{
    return (const struct grants_user *)grants->users.items[i];
}

static inline const struct grants_role *grants_role_at(const struct grants *grants, size_t i)
{
    return (const struct grants_role *)grants->roles.items[i];
}

uint64_t grants_token_id(const struct grants_token *token);
/* Whether one of the user's own roles has RIGHT_ADMIN. */
bool grants_is_admin(const struct grants *grants, const struct grants_user *user);
/* 1 to GRANTS_NAME_BYTES_MAX bytes of UTF-8 without control characters. */
bool grants_name_valid(const char *name, size_t n);
/* Writes the end of the keys with this prefix, which is not longer. Returns its length; 0: there is no
 * end. */
size_t grants_prefix_end(const void *prefix, size_t n, unsigned char *ret_end);

#endif
