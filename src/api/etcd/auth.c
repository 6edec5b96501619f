/* Logins, and questions about users and roles: see auth.h. */
#include "api/etcd/auth.h"

#include "api/etcd/call.h"
#include "front/passwords.h"

#include <string.h>

void auth_name_copy(struct kv_bytes name, char ret_name[static GRANTS_NAME_BYTES_MAX + 1])
{
    const size_t n = grants_name_valid(name.at, name.n) ? name.n : 0;

    memcpy(ret_name, n > 0 ? name.at : "", n);
    ret_name[n] = '\0';
}

/* The grants may be gone before the answer is written. False: out of memory. */
static bool bytes_keep(struct kv_call *call, const void *bytes, size_t n,
                       struct kv_bytes *ret_bytes)
{
    *ret_bytes = (struct kv_bytes){arena_copy(&call->arena, bytes, n), n};
    return ret_bytes->at != NULL;
}

static enum kv_step done(struct kv_call *call, bool has_room)
{
    call->revision = kv_applied(call);
    return has_room ? KV_STEP_DONE : etcd_call_fail(call, ETCD_BUSY);
}

/* ---- Logins ---- */

static enum kv_step logged_in(struct kv_call *call)
{
    return call->status == ETCD_OK ? done(call, auth_of(call)->token.at != NULL)
                                   : etcd_call_fail(call, (enum etcd_error)call->status);
}

static void password_checked(struct request *request, const struct password_answer *answer)
{
    struct kv_call *call = &request->runner->call;
    char login[PASSWORD_LOGIN_BYTES];

    if (answer->result == LOGIN_DONE && password_login(request->loop, &answer->identity, login)) {
        call->status = ETCD_OK;
        (void)bytes_keep(call, login, strlen(login), &auth_of(call)->token);
    } else {
        call->status = answer->result == LOGIN_SLOWED   ? ETCD_LOGINS_SLOWED
                       : answer->result == LOGIN_FAILED ? ETCD_BUSY
                                                        : ETCD_AUTH_FAILED;
    }
    runner_run(request->runner);
}

static void password_check(struct kv_call *call)
{
    const struct etcd_auth *auth = auth_of(call);

    password_begin_check(runner_of(call)->request, h2o_iovec_init(auth->name.at, auth->name.n),
                         h2o_iovec_init(auth->password.at, auth->password.n), password_checked);
}

static enum kv_step authenticate(struct kv_call *call)
{
    if (!identity_is_checked(call->host->grants(call), call->identity)) {
        return etcd_call_fail(call, ETCD_AUTH_NOT_ENABLED);
    }
    call->outside = password_check;
    return kv_go(call, logged_in, KV_STEP_OUTSIDE);
}

/* ---- Questions ---- */

static bool names_open(struct kv_call *call, size_t n)
{
    auth_of(call)->names = arena_take_zeros(&call->arena, n + 1, sizeof(*auth_of(call)->names));
    return auth_of(call)->names != NULL;
}

static bool name_add(struct kv_call *call, const char *name)
{
    return bytes_keep(call, name, strlen(name), &auth_of(call)->names[auth_of(call)->n_names++]);
}

static enum kv_step items_tell(struct kv_call *call, const struct grants_items *items)
{
    bool has_room = names_open(call, items->n);

    for (size_t i = 0; i < items->n && has_room; i++) {
        has_room = name_add(call, items->items[i]->name);
    }
    return done(call, has_room);
}

static enum kv_step user_tell(struct kv_call *call, const struct grants_user *user)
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
static bool permission_add(struct kv_call *call, const struct grant *grant)
{
    static const struct kv_bytes zero = {"", 1}, none = {0};
    struct etcd_permission *permission =
        &auth_of(call)->permissions[auth_of(call)->n_permissions++];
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

static enum kv_step role_tell(struct kv_call *call, const struct grants_role *role)
{
    struct etcd_auth *auth = auth_of(call);

    if (role == NULL) {
        return etcd_call_fail(call, ETCD_NO_ROLE);
    }
    auth->permissions =
        arena_take_zeros(&call->arena, role->n_grants + 1, sizeof(*auth->permissions));
    bool has_room = auth->permissions != NULL;
    for (size_t i = 0; i < role->n_grants && has_room; i++) {
        const struct grant *grant = &role->grants[i];
        has_room = grant->space != GRANT_KEYS || grant->rights == 0 || permission_add(call, grant);
    }
    return done(call, has_room);
}

/* Whether the question is about the caller's own user, or one of its roles. */
static bool is_own(struct kv_call *call, const char *name)
{
    const struct client_identity *identity = call->identity;
    const struct grants_user *user = identity->kind != IDENTITY_NODE
                                         ? grants_user(call->host->grants(call), identity->name)
                                         : NULL;

    for (size_t i = 0; user != NULL && auth_of(call)->verb == AUTH_ROLE_GET && i < user->n_roles;
         i++) {
        if (strcmp(user->roles[i], name) == 0) {
            return true;
        }
    }
    return user != NULL && auth_of(call)->verb == AUTH_USER_GET &&
           strcmp(identity->name, name) == 0;
}

static enum kv_step question_confirmed(struct kv_call *call)
{
    struct etcd_auth *auth = auth_of(call);
    char name[GRANTS_NAME_BYTES_MAX + 1];

    auth_name_copy(auth->name, name);
    if (auth->verb != AUTH_STATUS &&
        !kv_permit(call, is_own(call, name) ? RIGHT_SELF : RIGHT_ADMIN, (struct scope){0})) {
        return KV_STEP_DONE;
    }
    const struct grants *grants = call->host->grants(call);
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

static enum kv_step question_begin(struct kv_call *call)
{
    return kv_confirm(call, question_confirmed);
}

void etcd_call_auth(struct kv_call *call, struct etcd_auth *auth)
{
    const enum etcd_auth_verb verb = auth->verb;
    const bool asks = verb == AUTH_STATUS || verb == AUTH_USER_LIST || verb == AUTH_ROLE_LIST ||
                      verb == AUTH_USER_GET || verb == AUTH_ROLE_GET;

    call->context = auth;
    call->resume = verb == AUTH_AUTHENTICATE ? authenticate
                   : asks                    ? question_begin
                                             : auth_change_begin;
}
