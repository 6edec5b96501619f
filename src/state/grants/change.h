/* Changes of users and roles. A front loop encodes one, and each node applies it to its grants.
 *
 * While rights are checked, no change may remove the last administrator. Pure except for memory. */
#ifndef TIERKV_STATE_GRANTS_CHANGE_H
#define TIERKV_STATE_GRANTS_CHANGE_H

#include "state/grants/draft.h"

/* X(identifier, name in the log and the audit trail). Comments name the members of the change. */
#define GRANTS_VERBS(X)                                                                            \
    X(GRANTS_USER_ADD, "user_add")         /* name; roles, password */                             \
    X(GRANTS_USER_SET, "user_set")         /* The same, and the user may exist */                  \
    X(GRANTS_USER_UPDATE, "user_update")   /* The same, and the user must exist */                 \
    X(GRANTS_USER_REMOVE, "user_remove")   /* name */                                              \
    X(GRANTS_USER_GRANT, "user_grant")     /* name, one of roles */                                \
    X(GRANTS_USER_REVOKE, "user_revoke")   /* The same */                                          \
    X(GRANTS_TOKEN_ADD, "token_add")       /* name, token */                                       \
    X(GRANTS_TOKEN_REMOVE, "token_remove") /* The same */                                          \
    X(GRANTS_ROLE_ADD, "role_add")         /* name; rights, grants */                              \
    X(GRANTS_ROLE_SET, "role_set")         /* The same, and the role may exist */                  \
    X(GRANTS_ROLE_REMOVE, "role_remove")   /* name. Its users lose it */                           \
    X(GRANTS_ROLE_GRANT, "role_grant")     /* name; rights, grants: replace those of a range */    \
    X(GRANTS_ROLE_REVOKE, "role_revoke")   /* name; rights, grants: by their ranges */             \
    X(GRANTS_ENABLE, "enable")                                                                     \
    X(GRANTS_DISABLE, "disable")

enum grants_verb {
#define X(id, name) id,
    GRANTS_VERBS(X)
#undef X
        GRANTS_VERBS_N
};

/* X(identifier, sentence) */
#define GRANTS_REFUSALS(X)                                                                         \
    X(GRANTS_ACCEPTED, "the change is made")                                                       \
    X(GRANTS_INVALID, "the change is not valid")                                                   \
    X(GRANTS_USER_EXISTS, "there is a user with this name")                                        \
    X(GRANTS_NO_USER, "there is no such user")                                                     \
    X(GRANTS_ROLE_EXISTS, "there is a role with this name")                                        \
    X(GRANTS_NO_ROLE, "there is no such role")                                                     \
    X(GRANTS_ROLE_NOT_HELD, "the user does not have this role")                                    \
    X(GRANTS_NO_GRANT, "the role has no such grant")                                               \
    X(GRANTS_TOKEN_EXISTS, "there is a token with this secret")                                    \
    X(GRANTS_NO_TOKEN, "the user has no such token")                                               \
    X(GRANTS_NO_ADMIN, "no administrator would be left: first give a user the role root")          \
    X(GRANTS_BUILT_IN, "the role root cannot be changed, and the user anonymous cannot log in")    \
    X(GRANTS_TOO_MANY, "the limits are 4096 users, 1024 roles, 32 roles and 16 tokens of a user, " \
                       "and 256 grants of a role")

enum grants_refusal {
#define X(id, sentence) id,
    GRANTS_REFUSALS(X)
#undef X
        GRANTS_REFUSALS_N
};
const char *grants_refusal_text(enum grants_refusal refusal);

struct grants_change {
    enum grants_verb verb;
    const char *name;         /* Of the user or the role */
    const char *const *roles; /* NULL: they stay */
    size_t n_roles;
    const char *password; /* Its hash; empty: there is none; NULL: it stays */
    const struct grants_token *token;
    unsigned rights; /* On the cluster */
    const struct grant *grants;
    size_t n_grants;
    /* If the change makes the first administrator, rights are checked from then on */
    bool enables;
    /* Also adds the user root with the role root, unless there is one: see identity_is_founder() */
    bool adds_root;
};

/* A text from malloc. NULL: out of memory, a text is not UTF-8, or a bound is too long. */
char *grants_change_encode(const struct grants_change *change);

/* One block from malloc, with all that the change points to. NULL: it is not valid, or out of memory. */
struct grants_change *grants_change_decode(const char *text, size_t bytes);
const char *grants_verb_name(enum grants_verb verb);

/* Whether a user other than anonymous is an administrator. While RBAC is on, no change removes the last one. */
bool grants_has_admin(const struct grants *grants);

/* Takes any bytes. Returns an enum grants_refusal, or GRANTS_NO_MEMORY. If it is accepted, the caller has
 * a reference to *ret_after. */
int grants_change_apply(const struct grants *before, const char *text, size_t bytes,
                        struct grants **ret_after);

#endif
