/* Logins, and questions about users and roles: see auth.h. */
#include "api/etcd/auth.h"

#include "api/etcd/permit.h"
#include "front/passwords.h"

#include <string.h>

void auth_name_copy(struct etcd_bytes name, char ret_name[static GRANTS_NAME_BYTES_MAX + 1])
{
    const size_t n = grants_name_valid(name.at, name.n) ? name.n : 0;

    memcpy(ret_name, n > 0 ? name.at : "", n);
    ret_name[n] = '\0';
}

/* The grants may be gone before the answer is written. False: out of memory. */
static bool bytes_keep(struct call *call, const void *bytes, size_t n, struct etcd_bytes *ret_bytes)
{
    *ret_bytes = (struct etcd_bytes){arena_copy(&call->work, bytes, n), n};
    return ret_bytes->at != NULL;
}

static enum step done(struct call *call, bool has_room)
{
    call->revision = etcd_call_applied(call);
    return has_room ? STEP_DONE : etcd_call_fail(call, ETCD_BUSY);
}

/* ---- Logins ---- */

static enum step password_checked(struct call *call)
{
    const enum login_result result = call->password->result;
    char login[PASSWORD_LOGIN_BYTES];

    if (result == LOGIN_SLOWED || result == LOGIN_FAILED) {
        return etcd_call_fail(call, result == LOGIN_SLOWED ? ETCD_LOGINS_SLOWED : ETCD_BUSY);
    }
    if (result != LOGIN_DONE || !password_login(call->loop, &call->password->identity, login)) {
        return etcd_call_fail(call, ETCD_AUTH_FAILED);
    }
    return done(call, bytes_keep(call, login, strlen(login), &call->auth->token));
}

static enum step authenticate(struct call *call)
{
    if (!identity_is_checked(loop_grants(call->loop), &call->caller->identity)) {
        return etcd_call_fail(call, ETCD_AUTH_NOT_ENABLED);
    }
    call->resume = password_checked;
    return STEP_PASSWORD_CHECK;
}

/* ---- Questions ---- */

static bool names_open(struct call *call, size_t n)
{
    call->auth->names = arena_take_zeros(&call->work, n + 1, sizeof(*call->auth->names));
    return call->auth->names != NULL;
}

static bool name_add(struct call *call, const char *name)
{
    return bytes_keep(call, name, strlen(name), &call->auth->names[call->auth->n_names++]);
}

static enum step items_tell(struct call *call, const struct grants_items *items)
{
    bool has_room = names_open(call, items->n);

    for (size_t i = 0; i < items->n && has_room; i++) {
        has_room = name_add(call, items->items[i]->name);
    }
    return done(call, has_room);
}

static enum step user_tell(struct call *call, const struct grants_user *user)
{
    if (user == NULL) {
        return etcd_call_fail(call, ETCD_NO_USER);
    }
    bool has_room = names_open(call, user->n_roles);
    for (size_t i = 0; i < user->n_roles && has_room; i++) {
        has_room = name_add(call, user->roles[i]);
    }
    return done(call, has_room);
}

/* etcd has fewer rights. The permission names more than the grant allows, never less. */
static bool permission_add(struct call *call, const struct grant *grant)
{
    static const struct etcd_bytes zero = {"", 1}, none = {0};
    struct etcd_permission *permission = &call->auth->permissions[call->auth->n_permissions++];
    const bool reads = (grant->rights & (RIGHT_READ | RIGHT_WATCH)) != 0;
    const bool writes = (grant->rights & (RIGHT_WRITE | RIGHT_LOCK)) != 0;
    const bool is_one = grant->to_len == grant->from_len + 1 &&
                        grant->to[grant->from_len] == '\0' &&
                        memcmp(grant->from, grant->to, grant->from_len) == 0;

    permission->type = !writes ? ETCD_READ : reads ? ETCD_READ_WRITE : ETCD_WRITE;
    permission->key = zero;
    permission->range_end = is_one ? none : zero;
    return (grant->from_len == 0 ||
            bytes_keep(call, grant->from, grant->from_len, &permission->key)) &&
           (grant->to_len == 0 || is_one ||
            bytes_keep(call, grant->to, grant->to_len, &permission->range_end));
}

static enum step role_tell(struct call *call, const struct grants_role *role)
{
    struct etcd_auth *auth = call->auth;

    if (role == NULL) {
        return etcd_call_fail(call, ETCD_NO_ROLE);
    }
    auth->permissions =
        arena_take_zeros(&call->work, role->n_grants + 1, sizeof(*auth->permissions));
    bool has_room = auth->permissions != NULL;
    for (size_t i = 0; i < role->n_grants && has_room; i++) {
        const struct grant *grant = &role->grants[i];
        has_room = grant->space != GRANT_KEYS || grant->rights == 0 || permission_add(call, grant);
    }
    return done(call, has_room);
}

/* Whether the question is about the caller's own user, or one of its roles. */
static bool is_own(struct call *call, const char *name)
{
    const struct client_identity *identity = &call->caller->identity;
    const struct grants_user *user = identity->kind != IDENTITY_NODE
                                         ? grants_user(loop_grants(call->loop), identity->name)
                                         : NULL;

    for (size_t i = 0; user != NULL && call->auth->verb == AUTH_ROLE_GET && i < user->n_roles;
         i++) {
        if (strcmp(user->roles[i], name) == 0) {
            return true;
        }
    }
    return user != NULL && call->auth->verb == AUTH_USER_GET && strcmp(identity->name, name) == 0;
}

static enum step question_confirmed(struct call *call)
{
    struct etcd_auth *auth = call->auth;
    char name[GRANTS_NAME_BYTES_MAX + 1];

    if (call->status != 0) {
        return etcd_call_fail(call, etcd_call_error_of_replica(call->status));
    }
    auth_name_copy(auth->name, name);
    if (auth->verb != AUTH_STATUS &&
        !permit(call, is_own(call, name) ? RIGHT_SELF : RIGHT_ADMIN, (struct scope){0})) {
        return STEP_DONE;
    }
    const struct grants *grants = loop_grants(call->loop);
    switch (auth->verb) {
    case AUTH_USER_LIST:
        return items_tell(call, &grants->users);
    case AUTH_ROLE_LIST:
        return items_tell(call, &grants->roles);
    case AUTH_USER_GET:
        return user_tell(call, grants_user(grants, name));
    case AUTH_ROLE_GET:
        return role_tell(call, grants_role(grants, name));
    default:
        auth->enabled = grants->enabled;
        auth->version = grants->version;
        return done(call, true);
    }
}

static enum step question_begin(struct call *call)
{
    call->resume = question_confirmed;
    return STEP_CONFIRM;
}

void etcd_call_auth(struct call *call, struct etcd_auth *auth)
{
    const enum etcd_auth_verb verb = auth->verb;
    const bool asks = verb == AUTH_STATUS || verb == AUTH_USER_LIST || verb == AUTH_ROLE_LIST ||
                      verb == AUTH_USER_GET || verb == AUTH_ROLE_GET;

    call->auth = auth;
    call->resume = verb == AUTH_AUTHENTICATE ? authenticate
                   : asks                    ? question_begin
                                             : auth_change_begin;
}
