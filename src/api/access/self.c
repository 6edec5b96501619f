/* The endpoints about the caller itself: /login, /logout, /whoami and /whoami/password. */
#include "api/access/access.h"
#include "api/access/input.h"
#include "api/access/sign_in.h"
#include "api/access/submit.h"
#include "base/clock.h"
#include "front/http/endpoint.h"
#include "front/loop/credentials.h"
#include "front/loop/newcomer.h"
#include "front/loop/passwords.h"
#include "security/grant_json.h"
#include "security/token.h"

#include <inttypes.h>

/* Responds with the session token `login`. If `login` is NULL, responds that the credentials are
 * wrong. */
static void login_answer(h2o_req_t *req, struct loop *loop, const char *login, uint64_t ttl_ms)
{
    if (login == NULL) {
        caller_password_refuse(req, loop,
                               &(struct password_answer){.result = LOGIN_WRONG,
                                                         .identity.kind = GRANTS_IDENTITY_WRONG});
    } else {
        respond_object(req, loop,
                       json_pack("{ss sI}", "token", login, "ttl_ms", (json_int_t)ttl_ms),
                       JSON_COMPACT);
    }
}

static void login_checked(struct request *request, const struct password_answer *answer)
{
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);
    char login[PASSWORD_LOGIN_BYTES];
    if (answer->result != LOGIN_DONE) {
        caller_password_refuse(req, loop, answer);
    } else { /* password_login() fails if the password has changed during the check. */
        login_answer(req, loop,
                     password_login(loop, &answer->identity, false, login) ? login : NULL,
                     loop->server->options.login_ttl_ms);
    }
}

static void login_renew(h2o_req_t *req, struct loop *loop, h2o_iovec_t present)
{
    char login[TOKEN_TEXT_BYTES];
    const uint64_t now_ms = clock_wall_ms();
    const uint64_t until_ms = token_renew_login(loop_grants(loop), present.base, present.len,
                                                now_ms, loop->server->options.login_ttl_ms, login);
    login_answer(req, loop, until_ms != 0 ? login : NULL, until_ms - now_ms);
}

#define LOGIN_FIELD(member) BODY_FIELD(#member, BODY_AS_TEXT, struct sign_in_fields, member)
#define CODE_FIELD(member)                                                                         \
    BODY_FIELD(#member, BODY_AS_STRING, struct sign_in_fields, input.member),                      \
        .min = 1, .allowed = "a text that is not empty"

static const struct body_field login_fields[] = {{LOGIN_FIELD(user)},
                                                 {LOGIN_FIELD(password)},
                                                 {LOGIN_FIELD(id_token)},
                                                 {CODE_FIELD(issuer)},
                                                 {CODE_FIELD(code)},
                                                 {CODE_FIELD(code_verifier)},
                                                 {CODE_FIELD(redirect_uri)},
                                                 {CODE_FIELD(nonce)},
                                                 {CODE_FIELD(iss), .is_nullable = true},
                                                 {0}};

/* POST /login. Issues a session token for a user name and password, which come in the body or by
 * Basic authentication. A request with only a session token renews that token. sign_in.c handles ID
 * tokens and codes. */
void access_login_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct sign_in_fields given = {0};
    const struct fields_body *body = input_body(req, loop, login_fields, &given);
    if (body == NULL) {
        return;
    }
    const h2o_iovec_t header =
        body->object.n == 0 ? parts_header(req, "authorization") : (h2o_iovec_t){0};
    const h2o_iovec_t token = credentials_bearer_read(header);
    if (newcomer_is(loop)) {
        respond_unavailable(req, loop, "no_leader", NEWCOMER_TEXT, RESPOND_OUTCOME_NOT_APPLIED);
    } else if (given.id_token.base != NULL || given.input.issuer != NULL ||
               given.input.code != NULL) {
        sign_in_begin(req, loop, body, &given);
    } else if (token_is_login(token.base, token.len)) {
        login_renew(req, loop, token);
    } else if ((given.user.base != NULL && given.password.base != NULL) ||
               credentials_basic_read(&req->pool, header, &given.user, &given.password)) {
        struct request *request = request_new(req, loop);
        if (request != NULL) {
            password_begin_check(request, given.user, given.password, login_checked);
        }
    } else {
        input_refuse(req, loop, "send {\"user\":\"…\",\"password\":\"…\"}, or use curl -u");
    }
}

/* POST /logout ends the session of the request's token. The route is public, because a token that
 * has signed out may repeat the request. An expired token counts too: a copy may have been renewed.
 */
void access_logout_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    if (input_body(req, loop, (const struct body_field[]){{0}}, NULL) == NULL) {
        return;
    }
    const h2o_iovec_t token = credentials_bearer_read(parts_header(req, "authorization"));
    if (!token_is_login(token.base, token.len)) {
        respond_error(req, loop, 400, "no_session",
                      "only a session token can sign out. Send it as Authorization: Bearer TOKEN, "
                      "not in X-Consul-Token. An API token, a password or a "
                      "certificate has no session: an administrator removes the token or the user",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (newcomer_is(loop)) {
        respond_unavailable(req, loop, "no_leader", NEWCOMER_TEXT, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    const struct grants *grants = loop_grants(loop);
    struct grants_identity identity = {0};
    (void)token_read(grants, token.base, token.len, &identity);
    if (identity.kind == GRANTS_IDENTITY_WRONG) {
        login_answer(req, loop, NULL, 0);
    } else if (!grants_identity_holds(grants, &identity)) {
        access_auth_get_endpoint(req, loop);
    } else {
        const char *name = h2o_strdup(&req->pool, identity.name, SIZE_MAX).base;
        const struct grants_change change = {
            .verb = GRANTS_SIGN_OUT, .name = name, .session = identity.session};
        access_submit(req, loop, &(struct access_submission){.change = change});
    }
}

static json_t *held_grants_json(const struct grants_held_rights *held)
{
    json_t *all = json_array();
    for (size_t i = 0; i < held->n; i++) {
        json_t *list = grant_json_list(held->roles[i]->grants, held->roles[i]->n_grants);
        json_array_extend(all, list);
        json_decref(list);
    }
    return all;
}

/* Returns the cluster's id as a JSON string, or NULL if this node has not joined yet. */
static json_t *cluster_id_json(const struct loop *loop)
{
    struct replica_status status;
    replica_status(loop->server->options.replica, &status);
    if (status.cluster_id == 0) {
        return NULL;
    }
    return json_sprintf("%016" PRIx64, status.cluster_id);
}

void access_whoami_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const char *const kinds[] = {[GRANTS_IDENTITY_NONE] = "none",
                                        [GRANTS_IDENTITY_WRONG] = "none",
                                        [GRANTS_IDENTITY_CERTIFICATE] = "certificate",
                                        [GRANTS_IDENTITY_TOKEN] = "token",
                                        [GRANTS_IDENTITY_PASSWORD] = "password",
                                        [GRANTS_IDENTITY_NODE] = "node"};
    const struct grants_identity *identity = &caller_of(req)->identity;
    const struct grants *grants = loop_grants(loop);
    const struct grants_user *user = grants_identity_user(grants, identity);
    json_t *roles = json_array();
    if (grants_identity_is_founder(grants, identity)) {
        json_array_append_new(roles, json_string(GRANTS_ROOT));
    }
    for (size_t i = 0; user != NULL && i < user->n_roles; i++) {
        json_array_append_new(roles, json_string(user->roles[i]));
    }
    struct grants_held_rights held;
    /* The return value is ignored, because the client's credentials were already checked before
     * this handler was called. */
    (void)grants_identity_rights(grants, identity, &held);
    const bool has_name = grants_name_valid(identity->name, strlen(identity->name));
    respond_object(
        req, loop,
        json_pack("{ss ss so sb so so ss* so* so*}", "user",
                  has_name ? identity->name : GRANTS_ANONYMOUS, "by", kinds[identity->kind],
                  "roles", roles, "checked", grants_identity_is_checked(grants, identity), "allow",
                  grant_json_rights(held.rights & GRANTS_RIGHTS_ON_CLUSTER), "grants",
                  held_grants_json(&held), "datacenter", loop->server->options.datacenter,
                  "cluster_id", cluster_id_json(loop), "issuer", grant_json_issuer_of(user)),
        JSON_COMPACT);
}

/* PUT /whoami/password changes the caller's own password. The caller must have authenticated with
 * its password, so that the thief of a token cannot set one. */
void access_own_password_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    const struct grants_identity *identity = &caller_of(req)->identity;
    struct access_submission submission = {
        .change = {.verb = GRANTS_USER_UPDATE, .name = identity->name},
        .rights = GRANTS_RIGHT_SELF};
    if (identity->kind != GRANTS_IDENTITY_PASSWORD) {
        respond_error(req, loop, 403, "forbidden",
                      "this needs the present password, or a login with it",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    static const struct body_field fields[] = {
        {INPUT_PASSWORD_FIELD(struct access_submission), .is_required = true}, {0}};
    if (input_body(req, loop, fields, &submission) != NULL) {
        access_submit(req, loop, &submission);
    }
}
