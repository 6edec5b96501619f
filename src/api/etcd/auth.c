/* etcd's Auth service: logins, and reading and changing users and roles. All APIs share the same
 * users and roles, which the code calls `grants`.
 *
 * A single grant (struct grant) gives a role some rights on a range of keys.
 */
#include "api/etcd/auth.h"

#include "base/new_name.h"
#include "front/loop/newcomer.h"
#include "front/loop/passwords.h"
#include "state/grants/change.h"

#include <string.h>

static struct etcd_auth *auth_of(const struct kv_call *call)
{
    return call->context;
}

/* Copies a user's or role's name as a C string. An invalid name is copied as "". */
static void auth_name_copy(struct kv_bytes name, char ret_name[static GRANTS_NAME_BYTES_MAX + 1])
{
    const size_t n = grants_name_valid(name.at, name.n) ? name.n : 0;

    memcpy(ret_name, n > 0 ? name.at : "", n);
    ret_name[n] = '\0';
}

/* Copies bytes into the call's arena, because the snapshot of users and roles may be freed before
 * the response is written. Returns false if out of memory. */
static bool bytes_keep(struct kv_call *call, const void *bytes, size_t n,
                       struct kv_bytes *ret_bytes)
{
    *ret_bytes = (struct kv_bytes){arena_copy(&call->arena, bytes, n), n};
    return ret_bytes->at != NULL;
}

static enum kv_step done(struct kv_call *call, bool has_room)
{
    call->revision = kv_applied(call);
    if (!has_room) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    return KV_STEP_DONE;
}

/* ---- Logins ---- */

static enum kv_step logged_in(struct kv_call *call)
{
    if (call->status != ETCD_OK) {
        return etcd_call_fail(call, (enum etcd_error)call->status);
    }
    return done(call, auth_of(call)->token.at != NULL);
}

static void password_checked(struct request *request, const struct password_answer *answer)
{
    struct kv_call *call = &request->runner->call;
    char login[PASSWORD_LOGIN_BYTES];

    if (answer->result == LOGIN_DONE &&
        password_login(request->loop, &answer->identity, true, login)) {
        call->status = ETCD_OK;
        (void)bytes_keep(call, login, strlen(login), &auth_of(call)->token);
    } else {
        call->status = answer->result == LOGIN_SLOWED   ? ETCD_LOGINS_SLOWED
                       : answer->result == LOGIN_BUSY   ? ETCD_LOGINS_BUSY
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
    if (newcomer_is(runner_of(call)->loop)) {
        return etcd_call_fail(call, ETCD_NO_LEADER);
    }
    if (!grants_identity_is_checked(call->host->grants(call), call->identity)) {
        return etcd_call_fail(call, ETCD_AUTH_NOT_ENABLED);
    }
    call->outside = password_check;
    return kv_go(call, logged_in, KV_STEP_OUTSIDE);
}

/* ---- Reading users and roles ---- */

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

/* Adds a role's grant to the response as an etcd permission. etcd has only READ and WRITE, so the
 * permission may show more rights than the grant has, but never fewer. Returns false if out of
 * memory. */
static bool permission_add(struct kv_call *call, const struct grant *grant)
{
    static const struct kv_bytes zero = {"", 1}, none = {0};
    struct etcd_permission *permission =
        &auth_of(call)->permissions[auth_of(call)->n_permissions++];
    const bool reads = (grant->rights & (GRANTS_RIGHT_READ | GRANTS_RIGHT_WATCH)) != 0;
    const bool writes = (grant->rights & (GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK)) != 0;
    const bool is_one = grant->to_len == grant->from_len + 1 &&
                        grant->to[grant->from_len] == '\0' &&
                        memcmp(grant->from, grant->to, grant->from_len) == 0;

    permission->type = !writes ? ETCD_READ : reads ? ETCD_READ_WRITE : ETCD_WRITE;
    permission->key = zero;
    permission->range_end = is_one ? none : zero;
    if (grant->from_len != 0 && !bytes_keep(call, grant->from, grant->from_len, &permission->key)) {
        return false;
    }
    if (grant->to_len == 0 || is_one) {
        return true;
    }
    return bytes_keep(call, grant->to, grant->to_len, &permission->range_end);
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
        if (grant->space == GRANT_KEYS && grant->rights != 0) {
            has_room = permission_add(call, grant);
        }
    }
    return done(call, has_room);
}

/* Whether the request reads the caller's own user, or one of the caller's roles. */
static bool is_own(struct kv_call *call, const char *name)
{
    const struct grants_identity *identity = call->identity;
    const struct grants_user *user = grants_identity_user(call->host->grants(call), identity);

    for (size_t i = 0; user != NULL && auth_of(call)->verb == AUTH_ROLE_GET && i < user->n_roles;
         i++) {
        if (strcmp(user->roles[i], name) == 0) {
            return true;
        }
    }
    return user != NULL && auth_of(call)->verb == AUTH_USER_GET &&
           strcmp(identity->name, name) == 0;
}

/* Checks the caller's right, and fills in the response to a read. Runs once this node has caught up
 * with the leader. */
static enum kv_step question_confirmed(struct kv_call *call)
{
    struct etcd_auth *auth = auth_of(call);
    char name[GRANTS_NAME_BYTES_MAX + 1];

    auth_name_copy(auth->name, name);
    if (auth->verb != AUTH_STATUS &&
        !kv_permit(call, is_own(call, name) ? GRANTS_RIGHT_SELF : GRANTS_RIGHT_ADMIN,
                   (struct grants_scope){0})) {
        return KV_STEP_DONE;
    }
    const struct grants *grants = call->host->grants(call);
    switch (auth->verb) {
    case AUTH_USER_LIST:
        return items_tell(call, &grants->users);
    case AUTH_ROLE_LIST:
        return items_tell(call, &grants->roles);
    case AUTH_USER_GET:
        return user_tell(call, strcmp(name, call->identity->name) == 0 &&
                                       call->identity->kind != GRANTS_IDENTITY_NODE
                                   ? grants_identity_user(grants, call->identity)
                                   : grants_user(grants, name));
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

/* ---- Permissions in requests ---- */

static bool is_zero_byte(struct kv_bytes bytes)
{
    return bytes.n == 1 && bytes.at[0] == '\0';
}

static bool is_range(const struct etcd_permission *permission)
{
    return permission->key.n > 0 &&
           (permission->range_end.n == 0 || is_zero_byte(permission->range_end) ||
            kv_bytes_compare(permission->key, permission->range_end) < 0);
}

/* Converts an etcd permission into a grant. For a single key, the end of the range is built in
 * `buffer`, to which the grant then points. */
static struct grant grant_of(const struct etcd_permission *permission,
                             unsigned char buffer[static GRANTS_BOUND_BYTES_MAX])
{
    static const unsigned rights[] = {[ETCD_READ] = GRANTS_RIGHT_READ | GRANTS_RIGHT_WATCH,
                                      [ETCD_WRITE] = GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK,
                                      [ETCD_READ_WRITE] = GRANTS_RIGHTS_ON_KEYS};
    const struct kv_bytes key = permission->key, end = permission->range_end;
    struct grant grant = {.space = GRANT_KEYS,
                          .rights = rights[permission->type],
                          .from = (const unsigned char *)key.at,
                          .from_len = is_zero_byte(key) && end.n > 0 ? 0 : key.n,
                          .to = (const unsigned char *)end.at,
                          .to_len = is_zero_byte(end) ? 0 : end.n};

    if (end.n == 0) {
        memcpy(buffer, key.n > 0 ? key.at : "", key.n);
        buffer[key.n] = '\0';
        grant.to = buffer;
        grant.to_len = key.n + 1;
    }
    return grant;
}

/* ---- Changes, which the state machine accepts or refuses ---- */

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
    case GRANTS_LOCKOUT:
        return ETCD_LOCKOUT;
    default:
        break;
    }
    if (refusal != GRANTS_NO_ADMIN || auth_of(call)->verb != AUTH_ENABLE) {
        return ETCD_INVALID_AUTH_CHANGE;
    }
    /* Report a missing user "root" and a missing role "root" as different errors. After the second
     * error, etcdctl grants the role to the user, and retries. */
    return grants_user(call->host->grants(call), GRANTS_ROOT) == NULL ? ETCD_NO_ROOT_USER
                                                                      : ETCD_NO_ROOT_ROLE;
}

static enum kv_step change_replied(struct kv_call *call)
{
    if (call->status == REPLICA_REFUSED) {
        return etcd_call_fail(call, refusal_error(call, call->reply->present));
    }
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    return done(call, true);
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

    /* Check the right again, because hashing the password may have taken long. */
    if (!kv_permit(call, GRANTS_RIGHT_ADMIN, (struct grants_scope){0})) {
        return KV_STEP_DONE;
    }
    auth_name_copy(auth->name, name);
    auth_name_copy(auth->role, role);
    struct grants_change change = {
        .verb = verbs[auth->verb],
        .name = name,
        .password = auth->password_hash,
        .certified = grants_identity_certified(call->identity),
        .adds_root = grants_identity_is_founder(call->host->grants(call), call->identity)};
    if (auth->verb == AUTH_USER_GRANT || auth->verb == AUTH_USER_REVOKE) {
        change.roles = roles;
    } else if (auth->verb == AUTH_USER_ADD && change.adds_root && strcmp(name, GRANTS_ROOT) == 0) {
        /* The caller is creating the user "root". Its TLS certificate gives it all rights only as
         * long as that user does not exist. So give the new user the role "root" in the same
         * change, or the caller would lose its rights. */
        roles[0] = GRANTS_ROOT;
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
    if (auth_of(call)->password_hash == NULL) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    return change_send(call);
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

static enum etcd_error request_check(const struct etcd_auth *auth)
{
    const struct etcd_permission *permission = &auth->permission;
    const bool adds = auth->verb == AUTH_USER_ADD || auth->verb == AUTH_ROLE_ADD;

    if (adds && auth->name.n == 0) {
        return auth->verb == AUTH_USER_ADD ? ETCD_EMPTY_USER : ETCD_EMPTY_ROLE;
    }
    char name[GRANTS_NAME_BYTES_MAX + 1];
    auth_name_copy(auth->name, name);
    if (adds && (*name == '\0' || !new_name_is_allowed(name))) {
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
               ? ETCD_KEY_TOO_LONG
               : ETCD_OK;
}

static enum kv_step auth_change_begin(struct kv_call *call)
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
    /* An empty password is stored as no password, because anybody could log in with it. */
    auth_of(call)->password_hash = auth->verb == AUTH_USER_PASSWORD ? "" : NULL;
    return change_send(call);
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
