/* /login and /whoami: see access.h. */
#include "api/access/access.h"
#include "api/access/form.h"
#include "api/access/submit.h"
#include "front/credentials.h"
#include "front/passwords.h"

static void login_checked(struct request *request, const struct password_answer *answer)
{
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);
    char login[PASSWORD_LOGIN_BYTES];
    if (answer->result != LOGIN_DONE) {
        password_refuse(req, loop, answer);
    } else if (!password_login(loop, &answer->identity,
                               login)) { /* The password has changed meanwhile */
        password_refuse(
            req, loop,
            &(struct password_answer){.result = LOGIN_WRONG, .identity.kind = IDENTITY_WRONG});
    } else {
        respond_object(req, loop,
                       json_pack("{ss sI}", "token", login, "ttl_ms",
                                 (json_int_t)loop->server->options.login_ttl_ms),
                       JSON_COMPACT);
    }
}

static bool login_read(h2o_req_t *req, struct loop *loop, h2o_iovec_t *ret_name,
                       h2o_iovec_t *ret_password)
{
    const ssize_t at = h2o_find_header(&req->headers, H2O_TOKEN_AUTHORIZATION, -1);
    const json_t *body = form_body(req, loop, "user, password");
    if (body == NULL) {
        return false;
    }
    *ret_name = form_text(json_object_get(body, "user"));
    *ret_password = form_text(json_object_get(body, "password"));
    return (ret_name->base != NULL && ret_password->base != NULL) ||
           (json_object_size(body) == 0 && at != -1 &&
            credentials_basic_read(&req->pool, req->headers.entries[at].value, ret_name,
                                   ret_password)) ||
           form_refuse(req, loop, "send {\"user\":\"…\",\"password\":\"…\"}, or use curl -u");
}

void login_endpoint(h2o_req_t *req, struct loop *loop)
{
    h2o_iovec_t name, password;
    struct request *request =
        form_is_taken(req, loop, "POST") && login_read(req, loop, &name, &password)
            ? request_new(req, loop)
            : NULL;
    if (request != NULL) {
        password_begin_check(request, name, password, login_checked);
    }
}

void whoami_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const char *const kinds[] = {[IDENTITY_NONE] = "none",
                                        [IDENTITY_WRONG] = "none",
                                        [IDENTITY_CERTIFICATE] = "certificate",
                                        [IDENTITY_TOKEN] = "token",
                                        [IDENTITY_PASSWORD] = "password",
                                        [IDENTITY_NODE] = "node"};
    if (!form_is_taken(req, loop, "GET, HEAD")) {
        return;
    }
    const struct client_identity *identity = &caller_of(req)->identity;
    const struct grants *grants = loop_grants(loop);
    const struct grants_user *user =
        identity->kind != IDENTITY_NODE ? grants_user(grants, identity->name) : NULL;
    json_t *roles =
        identity_is_founder(grants, identity) ? json_pack("[s]", GRANTS_ROOT) : json_array();
    for (size_t i = 0; user != NULL && i < user->n_roles; i++) {
        json_array_append_new(roles, json_string(user->roles[i]));
    }
    const bool has_name = grants_name_valid(identity->name, strlen(identity->name));
    respond_object(req, loop,
                   json_pack("{ss ss so sb}", "user", has_name ? identity->name : GRANTS_ANONYMOUS,
                             "by", kinds[identity->kind], "roles", roles, "checked",
                             identity_is_checked(grants, identity)),
                   JSON_COMPACT);
}

/* A stolen token must not turn into a password. */
void own_password_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct client_identity *identity = &caller_of(req)->identity;
    struct submission submission = {.change = {.verb = GRANTS_USER_UPDATE, .name = identity->name},
                                    .rights = RIGHT_SELF};
    if (!form_is_taken(req, loop, "PUT")) {
        return;
    }
    if (identity->kind != IDENTITY_PASSWORD) {
        respond_error(req, loop, 403, "forbidden",
                      "this needs the present password, or a login with it", OUTCOME_NOT_APPLIED);
        return;
    }
    const json_t *body = form_body(req, loop, "password");
    if (body != NULL && form_password(req, loop, body, &submission.password)) {
        access_submit(req, loop, &submission);
    }
}
