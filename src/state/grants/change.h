/* Changes of users and roles. The thread that serves the client encodes a change for the log. Each
 * node then applies the change to its `struct grants`, the snapshot of all users and roles.
 *
 * While access control is enabled, no change may remove the last administrator, or lock all
 * administrators out (lockout.h). The functions have no side effects except allocation.
 */
#ifndef TIERKV_STATE_GRANTS_CHANGE_H
#define TIERKV_STATE_GRANTS_CHANGE_H

#include "state/grants/draft.h"

/* The kinds of changes, as X(identifier, name in the log and the audit trail). Each comment says
 * which fields of struct grants_change the kind uses. */
#define GRANTS_VERBS(X)                                                                            \
    X(GRANTS_USER_ADD, "user_add")         /* Adds user `name` with `roles`, `password` */         \
    X(GRANTS_USER_SET, "user_set")         /* Like user_add, but the user may exist */             \
    X(GRANTS_USER_UPDATE, "user_update")   /* Like user_add, but the user must exist */            \
    X(GRANTS_USER_REMOVE, "user_remove")   /* Removes user `name` */                               \
    X(GRANTS_USER_GRANT, "user_grant")     /* Gives `roles` to user `name` */                      \
    X(GRANTS_USER_REVOKE, "user_revoke")   /* Takes roles[0] from user `name` */                   \
    X(GRANTS_TOKEN_ADD, "token_add")       /* Gives `token` to user `name` */                      \
    X(GRANTS_TOKEN_REMOVE, "token_remove") /* Takes `token` from user `name` */                    \
    X(GRANTS_ROLE_ADD, "role_add")         /* Adds role `name` with `rights`, `grants` */          \
    X(GRANTS_ROLE_SET, "role_set")         /* Like role_add, but may replace the role */           \
    X(GRANTS_ROLE_REMOVE, "role_remove")   /* Removes role `name`, also from its users */          \
    X(GRANTS_ROLE_GRANT, "role_grant")     /* Adds `rights`, `grants`; replaces equal ranges */    \
    X(GRANTS_ROLE_REVOKE, "role_revoke")   /* Removes `rights`, and `grants` by their ranges */    \
    X(GRANTS_ENABLE, "enable")                                                                     \
    X(GRANTS_DISABLE, "disable")                                                                   \
    X(GRANTS_ISSUER_SET, "issuer_set")       /* Adds issuer `name`, or replaces its `settings` */  \
    X(GRANTS_ISSUER_REMOVE, "issuer_remove") /* Removes issuer `name`, and its users */            \
    X(GRANTS_ROLE_TRUST, "role_trust")       /* Gives role `name` to `issuer`'s `claims` */        \
    X(GRANTS_ROLE_DISTRUST, "role_distrust") /* Undoes that; without `claims`, for all */          \
    X(GRANTS_SIGN_IN, "sign_in")             /* Sets user `name`: `roles`, `password` */           \
    X(GRANTS_SIGN_IN_AGAIN, "sign_in_again") /* Makes user `name` the last to be evicted */        \
    X(GRANTS_SIGN_OUT, "sign_out")           /* Ends `session` of user `name` */

enum grants_verb {
#define X(id, name) id,
    GRANTS_VERBS(X)
#undef X
        GRANTS_VERBS_N
};

/* The results of a change, as X(identifier, message for the client). */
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
                       "and 256 grants of a role")                                                 \
    X(GRANTS_NO_ISSUER, "there is no such issuer")                                                 \
    X(GRANTS_NO_TRUST, "the role has no such trust")                                               \
    X(GRANTS_TOO_MANY_TRUSTS, "the limits are 16 issuers, and 1024 trusts or 1 MiB for each")      \
    X(GRANTS_USER_OF_ISSUER, "this name belongs to an issuer: its users get their roles by "       \
                             "signing in, and have no password or API token")                      \
    X(GRANTS_NAME_TAKEN, "the name of a local user begins with this name and a colon")             \
    X(GRANTS_OUTDATED, "the issuer has changed during the sign-in")                                \
    X(GRANTS_LOCKOUT, "no administrator could sign in afterwards: give one a password or a token " \
                      "without expiry, or send this change with the certificate of one who stays")

enum grants_refusal {
#define X(id, sentence) id,
    GRANTS_REFUSALS(X)
#undef X
        GRANTS_REFUSALS_N
};
const char *grants_refusal_text(enum grants_refusal refusal);

/* Who signs in. That decides about the user's sessions with other roles. */
enum grants_signer {
    /* Before cluster version 6. Like a person, but the oldest user of any issuer makes room. */
    GRANTS_SIGNER_UNSTATED,
    GRANTS_SIGNER_PERSON,  /* Has redeemed a code. The person's roles have changed, so they end */
    GRANTS_SIGNER_MACHINE, /* Has sent an ID token. They may be those of other jobs, so they stay */
};

struct grants_change {
    enum grants_verb verb;
    const char *name;         /* Name of the user, role or issuer */
    const char *const *roles; /* NULL keeps the user's roles */
    size_t n_roles;
    const char *password; /* The password's hash. "" removes the password; NULL keeps it */
    const struct grants_token *token;
    unsigned rights; /* Cluster-wide rights, as bits of enum grants_right */
    const struct grant *grants;
    size_t n_grants;
    /* Enables access control if this change creates the first administrator. */
    bool enables;
    /* Also adds the user root with the role root, unless that user exists. A certificate for the
     * name "root" then keeps its rights when access control is enabled: see
     * grants_identity_is_founder().
     */
    bool adds_root;
    const char *certified; /* The user whose certificate has sent this change, or NULL */
    const char *issuer;    /* The issuer of a trust */
    /* JSON objects, in the format of rows.h. The settings of a trust are its further members. */
    const char *settings, *claims;
    /* The version of the issuer that a sign-in was checked against. A sign-in's `roles` are sorted,
     * and its `password` is a random secret, which is used unless the user has these roles. */
    uint64_t issuer_version;
    enum grants_signer signer;
    uint64_t session; /* The number of the session that signs out */
};

/* Encodes a change as JSON, which the caller frees. Returns NULL if memory runs out, a string is
 * not UTF-8, or a range bound is too long. */
char *grants_change_encode(const struct grants_change *change);

/* Decodes a change. The result and all that it points to are one allocation, which the caller
 * frees. Returns NULL if the input is invalid, or if memory runs out. */
struct grants_change *grants_change_decode(const char *text, size_t bytes);
const char *grants_verb_name(enum grants_verb verb);

/* Whether the user is an administrator, and neither anonymous nor the user of an issuer. */
bool grants_is_local_admin(const struct grants *grants, const struct grants_user *user);
/* Whether there is such a user. While access control is enabled, no change may remove the last. */
bool grants_has_admin(const struct grants *grants);

/* Applies an encoded change to a copy of `before`. The input is validated, so it may be arbitrary
 * bytes. `cluster_version` selects the rules. Returns an enum grants_refusal, or GRANTS_NO_MEMORY.
 * After GRANTS_ACCEPTED the caller must release *ret_after. */
int grants_change_apply(const struct grants *before, const char *text, size_t bytes,
                        uint64_t cluster_version, struct grants **ret_after);

#endif
