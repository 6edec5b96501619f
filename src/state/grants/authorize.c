/* Checks the rights of a client. A client has the roles of its user, plus the roles of the user
 * "anonymous". grant_walk.c checks the rights on keys and service names. */
#include "state/grants/authorize.h"

#include "base/key.h"
#include "state/grants/change.h"
#include "state/grants/grant_walk.h"
#include "state/grants/issuer.h"

#include <string.h>

/* The identity's user must exist. Its sign-outs are common to all its role sets. */
static bool has_session_ended(const struct grants *grants, const struct grants_identity *identity)
{
    return identity->session != 0 &&
           (identity->session_salt != grants->session_salt ||
            grants_user_signed_out(grants_user(grants, identity->name), identity->session));
}

static bool credentials_are_valid(const struct grants *grants, const struct grants_user *user,
                                  const struct grants_identity *identity)
{
    switch (identity->kind) {
    case GRANTS_IDENTITY_WRONG:
        return false;
    case GRANTS_IDENTITY_CERTIFICATE: /* A certificate never stands for the user of an issuer */
        return user != NULL ? grants_user_is_local(user)
                            : grants_issuer_of(grants, identity->name) == NULL;
    case GRANTS_IDENTITY_PASSWORD:
        return user != NULL && user->password[0] != '\0' && user->password_id == identity->proof &&
               !has_session_ended(grants, identity);
    case GRANTS_IDENTITY_TOKEN:
        for (size_t i = 0; user != NULL && i < user->n_tokens; i++) {
            if (grants_token_id(&user->tokens[i]) == identity->proof) {
                return true;
            }
        }
        return false;
    default:
        return true;
    }
}

const struct grants_user *grants_identity_user(const struct grants *grants,
                                               const struct grants_identity *identity)
{
    if (identity->kind == GRANTS_IDENTITY_NONE || identity->kind == GRANTS_IDENTITY_NODE) {
        return NULL;
    }
    const struct grants_user *user = grants_user(grants, identity->name);
    for (size_t i = 0; user != NULL && i < user->n_others; i++) {
        if (user->others[i].password_id == identity->proof) {
            return &user->others[i];
        }
    }
    return user;
}

bool grants_identity_holds(const struct grants *grants, const struct grants_identity *identity)
{
    return credentials_are_valid(grants, grants_identity_user(grants, identity), identity);
}

bool grants_identity_is_founder(const struct grants *grants, const struct grants_identity *identity)
{
    return identity->kind == GRANTS_IDENTITY_CERTIFICATE &&
           strcmp(identity->name, GRANTS_ROOT) == 0 &&
           (grants->enabled ? identity->trusted && !grants_has_admin(grants)
                            : grants_user(grants, GRANTS_ROOT) == NULL);
}

const char *grants_identity_certified(const struct grants_identity *identity)
{
    const bool is_certified = identity->kind == GRANTS_IDENTITY_CERTIFICATE &&
                              grants_name_valid(identity->name, strlen(identity->name));
    return is_certified ? identity->name : NULL;
}

static void roles_add(const struct grants *grants, const struct grants_user *user,
                      struct grants_held_rights *held)
{
    for (size_t i = 0; user != NULL && i < user->n_roles; i++) {
        const struct grants_role *role = grants_role(grants, user->roles[i]);
        if (strcmp(user->roles[i], GRANTS_ROOT) == 0) {
            held->rights |= GRANTS_RIGHT_ADMIN;
        } else if (role != NULL) {
            held->rights |= role->rights;
            held->roles[held->n++] = role;
        }
    }
}

bool grants_identity_rights(const struct grants *grants, const struct grants_identity *identity,
                            struct grants_held_rights *ret_held)
{
    ret_held->n = 0;
    if (!grants_identity_is_checked(grants, identity) ||
        grants_identity_is_founder(grants, identity)) {
        ret_held->rights = GRANTS_RIGHT_ADMIN;
        return true;
    }
    const struct grants_user *user = grants_identity_user(grants, identity);
    ret_held->rights = (identity->kind != GRANTS_IDENTITY_NONE ? GRANTS_RIGHT_SELF : 0) |
                       (identity->kind == GRANTS_IDENTITY_NODE ? GRANTS_RIGHT_MONITOR : 0);
    roles_add(grants, user, ret_held);
    roles_add(grants, grants_user(grants, GRANTS_ANONYMOUS), ret_held);
    return credentials_are_valid(grants, user, identity);
}

static bool is_own_node(const struct grants_identity *identity, const struct grants_scope *scope)
{
    return identity->kind == GRANTS_IDENTITY_NODE &&
           (scope->shape == GRANTS_SCOPE_SOME ||
            (scope->shape == GRANTS_SCOPE_NODE &&
             key_compare(identity->name, strlen(identity->name), scope->from, scope->from_len) ==
                 0));
}

enum grants_verdict authorize(const struct grants *grants, const struct grants_identity *identity,
                              unsigned rights, struct grants_scope scope)
{
    struct grants_held_rights held;
    if (!grants_identity_rights(grants, identity, &held)) {
        return GRANTS_VERDICT_UNKNOWN;
    }
    const bool on_names = scope.shape != GRANTS_SCOPE_CLUSTER && scope.shape != GRANTS_SCOPE_NODE;
    if ((held.rights & (rights | GRANTS_RIGHT_ADMIN)) != 0 ||
        (on_names && grant_walk_covers(&held, rights, &scope)) ||
        ((rights & GRANTS_RIGHT_JOIN) != 0 && is_own_node(identity, &scope))) {
        return GRANTS_VERDICT_ALLOWED;
    }
    return identity->kind == GRANTS_IDENTITY_NONE ? GRANTS_VERDICT_UNKNOWN : GRANTS_VERDICT_DENIED;
}

bool authorize_part(const struct grants *grants, const struct grants_identity *identity,
                    unsigned rights, struct grants_scope *scope)
{
    struct grants_held_rights held;
    struct grant_walk walk = {.held = &held, .rights = rights};

    return grants_identity_rights(grants, identity, &held) && grant_walk_part(&walk, scope);
}

const struct grants_role *authorize_schema(const struct grants *grants,
                                           const struct grants_identity *identity, const char *name,
                                           size_t *ret_prefix_len)
{
    const struct grants_role *found = NULL;
    const size_t name_len = strlen(name);
    struct grants_held_rights held;
    if (!grants_identity_rights(grants, identity, &held)) {
        return NULL;
    }
    for (size_t r = 0; r < held.n; r++) {
        for (size_t i = 0; i < held.roles[r]->n_grants; i++) {
            const struct grant *grant = &held.roles[r]->grants[i];
            const size_t n = grant->from_len;
            if ((grant->rights & GRANTS_RIGHT_SCHEMA) != 0 && n <= name_len &&
                memcmp(grant->from, name, n) == 0 && (found == NULL || n < *ret_prefix_len)) {
                found = held.roles[r];
                *ret_prefix_len = n;
            }
        }
    }
    return found;
}
