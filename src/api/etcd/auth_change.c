/* Changes of users and roles: see auth.h. The state machine decides whether a change is made. */
#include "api/etcd/auth.h"

#include "api/etcd/call.h"
#include "front/passwords.h"
#include "grants/change.h"

#include <string.h>

static bool is_zero_byte(struct kv_bytes bytes)
{
    return bytes.n == 1 && bytes.at[0] == '\0';
}

static bool is_range(const struct etcd_permission *permission)
{
    return permission->key.n > 0 &&
           (permission->range_end.n == 0 || is_zero_byte(permission->range_end) ||
            bytes_compare(permission->key, permission->range_end) < 0);
}

/* `room` gets the end of a single key. */
static struct grant grant_of(const struct etcd_permission *permission,
                             unsigned char room[static GRANTS_BOUND_BYTES_MAX])
{
    static const unsigned rights[] = {[ETCD_READ] = RIGHT_READ | RIGHT_WATCH,
                                      [ETCD_WRITE] = RIGHT_WRITE | RIGHT_LOCK,
                                      [ETCD_READ_WRITE] = RIGHTS_ON_KEYS};
    const struct kv_bytes key = permission->key, end = permission->range_end;
    struct grant grant = {.space = GRANT_KEYS,
                          .rights = rights[permission->type],
                          .from = (const unsigned char *)key.at,
                          .from_len = is_zero_byte(key) && end.n > 0 ? 0 : key.n,
                          .to = (const unsigned char *)end.at,
                          .to_len = is_zero_byte(end) ? 0 : end.n};

    if (end.n == 0) {
        memcpy(room, key.n > 0 ? key.at : "", key.n);
        room[key.n] = '\0';
        grant.to = room;
        grant.to_len = key.n + 1;
    }
    return grant;
}

/* ---- The change ---- */

static enum etcd_error refusal_error(struct kv_call *call, uint64_t refusal)
{
    switch (refusal) {
    case GRANTS_USER_EXISTS:
        return ETCD_USER_EXISTS;
    case GRANTS_NO_USER:
        return ETCD_NO_USER;
    case GRANTS_ROLE_EXISTS:
        return ETCD_ROLE_EXISTS;
    case GRANTS_NO_ROLE:
        return ETCD_NO_ROLE;
    case GRANTS_ROLE_NOT_HELD:
        return ETCD_ROLE_NOT_HELD;
    case GRANTS_NO_GRANT:
        return ETCD_PERMISSION_NOT_HELD;
    case GRANTS_TOO_MANY:
        return ETCD_TOO_MANY_GRANTS;
    default:
        break;
    }
    if (refusal != GRANTS_NO_ADMIN || auth_of(call)->verb != AUTH_ENABLE) {
        return ETCD_INVALID_AUTH_CHANGE;
    }
    /* After the second, etcdctl gives the user its role and asks again. */
    return grants_user(call->host->grants(call), GRANTS_ROOT) == NULL ? ETCD_NO_ROOT_USER
                                                                      : ETCD_NO_ROOT_ROLE;
}

static enum kv_step change_send(struct kv_call *call);

static enum kv_step change_replied(struct kv_call *call)
{
    switch (call->status) {
    case 0:
        call->revision = kv_applied(call);
        return KV_STEP_DONE;
    case REPLICA_TOO_EARLY:
        return kv_too_early(call, change_send);
    case REPLICA_REFUSED:
        return etcd_call_fail(call, refusal_error(call, call->reply->present));
    default:
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
}

static enum kv_step change_send(struct kv_call *call)
{
    static const enum grants_verb verbs[AUTH_VERBS_N] = {[AUTH_ENABLE] = GRANTS_ENABLE,
                                                         [AUTH_DISABLE] = GRANTS_DISABLE,
                                                         [AUTH_USER_ADD] = GRANTS_USER_ADD,
                                                         [AUTH_USER_DELETE] = GRANTS_USER_REMOVE,
                                                         [AUTH_USER_PASSWORD] = GRANTS_USER_UPDATE,
                                                         [AUTH_USER_GRANT] = GRANTS_USER_GRANT,
                                                         [AUTH_USER_REVOKE] = GRANTS_USER_REVOKE,
                                                         [AUTH_ROLE_ADD] = GRANTS_ROLE_ADD,
                                                         [AUTH_ROLE_DELETE] = GRANTS_ROLE_REMOVE,
                                                         [AUTH_ROLE_GRANT] = GRANTS_ROLE_GRANT,
                                                         [AUTH_ROLE_REVOKE] = GRANTS_ROLE_REVOKE};
    const struct etcd_auth *auth = auth_of(call);
    char name[GRANTS_NAME_BYTES_MAX + 1], role[GRANTS_NAME_BYTES_MAX + 1];
    const char *roles[] = {role};
    unsigned char end[GRANTS_BOUND_BYTES_MAX];
    struct grant grant;

    if (!kv_permit(call, RIGHT_ADMIN, (struct scope){0})) { /* A hash may have taken long */
        return KV_STEP_DONE;
    }
    auth_name_copy(auth->name, name);
    auth_name_copy(auth->role, role);
    struct grants_change change = {
        .verb = verbs[auth->verb],
        .name = name,
        .password = auth->password_hash,
        .adds_root = identity_is_founder(call->host->grants(call), call->identity)};
    if (auth->verb == AUTH_USER_GRANT || auth->verb == AUTH_USER_REVOKE) {
        change.roles = roles;
    } else if (auth->verb == AUTH_USER_ADD && change.adds_root && strcmp(name, GRANTS_ROOT) == 0) {
        roles[0] = GRANTS_ROOT; /* Or the founder would lose its rights with this change */
        change.roles = roles;
    } else if (auth->verb == AUTH_ROLE_GRANT || auth->verb == AUTH_ROLE_REVOKE) {
        grant = grant_of(&auth->permission, end);
        change.grants = &grant;
        change.n_grants = 1;
    }
    change.n_roles = change.roles != NULL;
    return kv_submit(call, replica_grant_new(&change), change_replied);
}

static enum kv_step password_known(struct kv_call *call)
{
    return auth_of(call)->password_hash != NULL ? change_send(call)
                                                : etcd_call_fail(call, ETCD_BUSY);
}

static void password_hashed(struct request *request, const struct password_answer *answer)
{
    struct kv_call *call = &request->runner->call;

    if (answer->result == LOGIN_DONE) {
        auth_of(call)->password_hash =
            arena_copy(&call->arena, answer->hash, strlen(answer->hash) + 1);
    }
    runner_run(request->runner);
}

static void hash_begin(struct kv_call *call)
{
    const struct kv_bytes password = auth_of(call)->password;

    password_begin_hash(runner_of(call)->request, h2o_iovec_init(password.at, password.n),
                        password_hashed);
}

/* ---- The request ---- */

static enum etcd_error request_check(const struct etcd_auth *auth)
{
    const struct etcd_permission *permission = &auth->permission;
    const bool adds = auth->verb == AUTH_USER_ADD || auth->verb == AUTH_ROLE_ADD;

    if (adds && auth->name.n == 0) {
        return auth->verb == AUTH_USER_ADD ? ETCD_EMPTY_USER : ETCD_EMPTY_ROLE;
    }
    if (adds && !grants_name_valid(auth->name.at, auth->name.n)) {
        return ETCD_INVALID_NAME;
    }
    if (auth->password.n > PASSWORD_BYTES_MAX) {
        return ETCD_LONG_PASSWORD;
    }
    if (auth->verb == AUTH_ROLE_GRANT && !is_range(permission)) {
        return auth->has_permission ? ETCD_INVALID_AUTH_CHANGE : ETCD_NO_PERMISSION_GIVEN;
    }
    return permission->key.n >= GRANTS_BOUND_BYTES_MAX ||
                   permission->range_end.n > GRANTS_BOUND_BYTES_MAX
               ? ETCD_TOO_LARGE
               : ETCD_OK;
}

enum kv_step auth_change_begin(struct kv_call *call)
{
    const struct etcd_auth *auth = auth_of(call);
    const enum etcd_error error = request_check(auth);

    if (error != ETCD_OK) {
        return etcd_call_fail(call, error);
    }
    if (auth->password.n > 0 && !auth->no_password) {
        call->outside = hash_begin;
        return kv_go(call, password_known, KV_STEP_OUTSIDE);
    }
    /* Anybody could log in with an empty password. So it stands for none. */
    auth_of(call)->password_hash = auth->verb == AUTH_USER_PASSWORD ? "" : NULL;
    return change_send(call);
}
