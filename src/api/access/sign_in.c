/* Signs in with an issuer: POST /login with an ID token or a code, and GET /login, which tells a
 * browser where to get a code. A sign-in takes these steps:
 *
 * 1. Another thread verifies the token (front/loop/id_tokens.h).
 * 2. The issuer's trusts give the roles for the token's claims.
 * 3. If this node has the user with a set of exactly these roles, it signs a session token.
 * 4. Otherwise the cluster sets the user, and the sign-in goes back to step 2.
 *
 * So a session is signed only with a secret that stands for the token's own roles, even if the
 * trusts change meanwhile, or another token has the same name.
 *
 * Machines with one name may have different roles side by side. A code stands for one person, so
 * its roles replace all others, and a code that earns no role removes its user.
 */
#include "api/access/sign_in.h"

#include "api/access/access.h"
#include "api/access/submit.h"
#include "base/clock.h"
#include "base/text.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/loop/id_tokens.h"
#include "front/loop/runner.h"
#include "runtime/metrics.h"
#include "security/audit.h"
#include "security/token.h"

#include <stdio.h>

#define ROUNDS_MAX 4 /* How often one sign-in asks the cluster to set its user */

/* The state of a sign-in after step 1. Allocated in the request's pool. */
struct signing {
    struct runner runner;
    char user[GRANTS_NAME_BYTES_MAX + 1];
    json_t *claims;
    const char *user_info_failure; /* Why `claims` may be incomplete, or NULL */
    uint64_t set_version;          /* That of the issuer when the token was verified */
    bool is_person;                /* The claims came for a code, and are complete */
    unsigned n_rounds;
};

/* Responds to a request whose result is not SIGN_IN_DONE. */
static void failure_answer(h2o_req_t *req, struct loop *loop, const struct sign_in *sign_in)
{
    static const struct {
        int status;
        const char *code;
    } answers[] = {[SIGN_IN_WRONG] = {401, "bad_id_token"},
                   [SIGN_IN_NO_ISSUER] = {404, "no_issuer"},
                   [SIGN_IN_UNAVAILABLE] = {503, "provider_unavailable"},
                   [SIGN_IN_SLOWED] = {429, "too_many_logins"},
                   [SIGN_IN_FAILED] = {503, "unavailable"}};
    if (sign_in->result == SIGN_IN_WRONG) {
        respond_header(req, &H2O_TOKEN_WWW_AUTHENTICATE->buf,
                       H2O_STRLIT("Bearer realm=\"tierkv\""));
    } else if (sign_in->result == SIGN_IN_SLOWED) {
        respond_header(req, &H2O_TOKEN_RETRY_AFTER->buf, H2O_STRLIT("1"));
    }
    respond_error(req, loop, answers[sign_in->result].status, answers[sign_in->result].code,
                  sign_in->reason, RESPOND_OUTCOME_NOT_APPLIED);
}

/* ---- From verified claims to a session token ---- */

/* Writes the audit line. `refusal` is NULL if the sign-in has succeeded. */
static void signing_record(const struct signing *signing, const char *refusal)
{
    struct loop *loop = signing->runner.loop;
    audit_sign_in(
        loop->server->options.audit,
        &(struct audit_sign_in){.user = signing->user,
                                .source = &signing->runner.request->caller->source,
                                .refusal = refusal,
                                .issuer = grants_issuer_of(loop_grants(loop), signing->user),
                                .claims = signing->claims});
}

/* Refuses a valid token. */
static void signing_refuse(struct signing *signing, int status, const char *code,
                           const char *reason)
{
    struct loop *loop = signing->runner.loop;
    struct request *request = signing->runner.request;
    signing_record(signing, reason);
    respond_error(request_take(request), loop, status, code, reason, RESPOND_OUTCOME_NOT_APPLIED);
}

static void no_trust_answer(struct signing *signing)
{
    static const char *const causes[] = {
        [ISSUER_MATCH_NONE] = "",
        [ISSUER_MATCH_COMMON] = ", because a trust that any customer could match is disabled",
        [ISSUER_MATCH_UNVERIFIED] = ", because its e-mail address is not verified",
        [ISSUER_MATCH_FULL] = ""};
    const struct grants_issuer *issuer =
        grants_issuer_of(loop_grants(signing->runner.loop), signing->user);
    char reason[ID_TOKEN_REASON_BYTES];
    snprintf(reason, sizeof(reason), "no trust matches the token%s. Its claims are",
             issuer != NULL ? causes[issuer_match_closest(issuer, signing->claims)] : "");
    const char *separator = " ";
    for (void *at = json_object_iter(signing->claims); at != NULL;
         at = json_object_iter_next(signing->claims, at)) {
        const size_t n = strlen(reason);
        snprintf(reason + n, sizeof(reason) - n, "%s%s", separator, json_object_iter_key(at));
        separator = ", ";
    }
    metrics_add(METRIC_DENIED_RIGHT, 1);
    signing_refuse(signing, 403, "no_trust", reason);
}

/* Called when the cluster has removed a person who has lost all roles, or has failed to. */
static void leaver_removed(struct runner *runner)
{
    if (runner->call.error == KV_OK || runner->call.cause == REPLICA_REFUSED) {
        no_trust_answer(container_of(runner, struct signing, runner));
    } else {
        call_error_respond(runner, true);
    }
}

static void leaver_remove(struct signing *signing)
{
    const struct grants_change change = {.verb = GRANTS_USER_REMOVE, .name = signing->user};
    signing->runner.done = leaver_removed;
    kv_operate(&signing->runner.call, replica_grant_new(&change));
    runner_run(&signing->runner);
}

/* Tells the cluster that a user who may soon be evicted is still in use. The sign-in does not wait
 * for that, so it succeeds without a leader too. */
static void user_keep(const struct signing *signing)
{
    const struct grants_change change = {.verb = GRANTS_SIGN_IN_AGAIN, .name = signing->user};
    struct replica_operation *operation = replica_grant_new(&change);
    if (operation != NULL) {
        operation->forward = true;
        request_send_off(signing->runner.loop, operation);
    }
}

/* Responds with a session token for `set`, which is one of the user's role sets. */
static void session_answer(struct signing *signing, const struct grants *grants,
                           const struct grants_issuer *issuer, const struct grants_user *set)
{
    struct loop *loop = signing->runner.loop;
    struct request *request = signing->runner.request;
    const struct token_terms terms = {.now_ms = clock_wall_ms(),
                                      .ttl_ms = loop->server->options.login_ttl_ms,
                                      .longest_ms = issuer->longest_session_ms};
    char login[TOKEN_TEXT_BYTES];
    json_t *answer = NULL;
    const uint64_t until_ms = token_make_login(grants, set, terms, login);
    if (until_ms != 0) {
        answer = json_pack("{ss sI ss}", "token", login, "ttl_ms",
                           (json_int_t)(until_ms - terms.now_ms), "user", signing->user);
    }
    if (issuer_user_is_at_risk(grants, issuer, set)) {
        user_keep(signing);
    }
    metrics_add(METRIC_LOGINS_OK, 1);
    signing_record(signing, NULL);
    respond_object(request_take(request), loop, answer, JSON_COMPACT);
}

static void user_submit(struct signing *signing, const struct grants_issuer *issuer,
                        const struct issuer_roles *roles)
{
    char secret[TOKEN_TEXT_BYTES];
    if (!token_make(secret)) {
        signing_refuse(signing, 503, "out_of_memory", "there are no random numbers");
        return;
    }
    struct grants_change change = {.verb = GRANTS_SIGN_IN,
                                   .name = signing->user,
                                   .roles = roles->names,
                                   .n_roles = roles->n,
                                   .password = secret,
                                   .issuer_version = issuer->version};
    change.signer = signing->is_person ? GRANTS_SIGNER_PERSON : GRANTS_SIGNER_MACHINE;
    signing->n_rounds++;
    kv_operate(&signing->runner.call, replica_grant_new(&change));
    runner_run(&signing->runner);
}

/* Takes the steps from 2 on. */
static void signing_continue(struct signing *signing)
{
    loop_view_renew(signing->runner.loop);
    const struct grants *grants = loop_grants(signing->runner.loop);
    const struct grants_issuer *issuer = grants_issuer_of(grants, signing->user);
    if (issuer == NULL || issuer->set_version != signing->set_version) {
        signing_refuse(signing, 503, "unavailable", grants_refusal_text(GRANTS_OUTDATED));
        return;
    }
    struct issuer_roles roles;
    if (!issuer_roles_find(grants, issuer, signing->claims, &roles)) {
        signing_refuse(signing, 409, "too_many", "the token matches more than 32 roles");
        return;
    }
    const struct grants_user *user = grants_user(grants, signing->user);
    const struct grants_user *set = issuer_roles_set(&roles, user);
    if (roles.n == 0 && signing->user_info_failure != NULL) {
        signing_refuse(signing, 503, "provider_unavailable", signing->user_info_failure);
    } else if (roles.n == 0 && signing->is_person && user != NULL) {
        leaver_remove(signing);
    } else if (roles.n == 0) {
        no_trust_answer(signing);
    } else if (set != NULL && (!signing->is_person || user->n_others == 0)) {
        session_answer(signing, grants, issuer, set);
    } else if (signing->n_rounds == ROUNDS_MAX) {
        signing_refuse(
            signing, 503, "unavailable",
            "the user's roles keep changing: do tokens with other claims have its name?");
    } else {
        user_submit(signing, issuer, &roles);
    }
}

/* Called when the cluster has applied or refused the user, or this node has caught up. */
static void call_ended(struct runner *runner)
{
    struct kv_call *call = &runner->call;
    if (call->error == KV_OK) {
        signing_continue(container_of(runner, struct signing, runner));
    } else if (call->cause != REPLICA_REFUSED) {
        call_error_respond(runner, true);
    } else if (call->reply->present != GRANTS_OUTDATED) {
        const enum grants_refusal refusal = (enum grants_refusal)call->reply->present;
        access_refuse(request_take(runner->request), runner->loop, refusal);
    } else {
        call->error = KV_OK;
        call->freshness.level = KV_CONFIRMED;
        kv_catch_up(call);
        runner_run(runner);
    }
}

static void verified(struct request *request, const struct sign_in *sign_in)
{
    struct loop *loop = request->loop;
    if (sign_in->result != SIGN_IN_DONE) {
        failure_answer(request_take(request), loop, sign_in);
        return;
    }
    /* A redirect would lose a redeemed code, and a repeated request must set its user again. */
    request->redirects = NULL;
    request->id = NULL;
    struct signing *signing = request_runner_new(request, RUNNER_OWNER_BYTES(signing), call_ended);
    memcpy(signing->user, sign_in->user, sizeof(signing->user));
    signing->is_person = sign_in->input.code != NULL && !sign_in->lacks_user_info;
    signing->claims = input_keep(request->req, json_incref(sign_in->claims));
    if (sign_in->lacks_user_info) {
        signing->user_info_failure =
            h2o_strdup(&request->req->pool, sign_in->reason, SIZE_MAX).base;
    }
    signing->set_version = sign_in->issuer->set_version;
    signing_continue(signing);
}

/* ---- Reading the request ---- */

static void job_begin(h2o_req_t *req, struct loop *loop, const struct sign_in_input *input,
                      id_token_done done)
{
    struct request *request = request_new(req, loop);
    if (request != NULL) {
        id_token_begin(request, input, done);
    }
}

void sign_in_begin(h2o_req_t *req, struct loop *loop, const struct fields_body *body,
                   const struct sign_in_fields *given)
{
    const h2o_iovec_t token = given->id_token;
    if (token.base != NULL && body->object.n == 1) {
        /* A token with a NUL fails the check of its form. */
        job_begin(
            req, loop,
            &(struct sign_in_input){.id_token = strlen(token.base) == token.len ? token.base : ""},
            verified);
        return;
    }
    struct sign_in_input input = given->input;
    if (input.iss == NULL && input_has(body, "iss")) {
        input.iss = ""; /* null says that the provider's reply had no iss. */
    }
    if (input.issuer == NULL || input.code == NULL || input.code_verifier == NULL ||
        input.redirect_uri == NULL || input.nonce == NULL ||
        body->object.n != (input.iss != NULL ? 6 : 5)) {
        input_refuse(req, loop,
                     "send id_token alone, or issuer, code, code_verifier, redirect_uri and nonce, "
                     "each as a text, and the iss of the provider's reply");
        return;
    }
    job_begin(req, loop, &input, verified);
}

/* ---- GET /login ---- */

/* Returns the scopes that a browser asks for, as a JSON string. They include the standard scope of
 * the claim that names the user. */
static json_t *scope_json(const struct grants_issuer *issuer)
{
    const char *claim = issuer->name_claim != NULL ? issuer->name_claim : "sub";
    struct text scope = {0};
    text_add_string(&scope, "openid");
    if (strcmp(claim, "email") == 0 && !issuer_claim_is(issuer->scopes, "email")) {
        text_add_string(&scope, " email");
    }
    if (strcmp(claim, "preferred_username") == 0 && !issuer_claim_is(issuer->scopes, "profile")) {
        text_add_string(&scope, " profile");
    }
    for (size_t i = 0; i < json_array_size(issuer->scopes); i++) {
        const char *more = json_string_value(json_array_get(issuer->scopes, i));
        if (strcmp(more, "openid") != 0) {
            text_add_string(&scope, " ");
            text_add_string(&scope, more);
        }
    }
    json_t *json = NULL;
    if (!scope.failed) {
        json = json_stringn(scope.bytes, scope.n);
    }
    free(scope.bytes);
    return json;
}

static void discovered(struct request *request, const struct sign_in *sign_in)
{
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);
    if (sign_in->result != SIGN_IN_DONE) {
        failure_answer(req, loop, sign_in);
        return;
    }
    const struct grants_issuer *issuer = sign_in->issuer;
    respond_object(req, loop,
                   json_pack("{ss ss sO so}", "name", issuer->item.name, "client_id",
                             issuer->client_id, "authorization_endpoint",
                             sign_in->authorization_endpoint, "scope", scope_json(issuer)),
                   JSON_COMPACT);
}

static void issuers_answer(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    json_t *issuers = json_array();
    for (size_t i = 0; i < grants->issuers.n; i++) {
        const struct grants_issuer *issuer = grants_issuer_at(grants, i);
        if (issuer->client_id != NULL) {
            json_array_append_new(issuers, json_pack("{ss}", "name", issuer->item.name));
        }
    }
    respond_object(req, loop, json_pack("{so}", "issuers", issuers), JSON_COMPACT);
}

void access_login_get_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter parameters[] = {
        {.name = "issuer", .kind = PARAMETER_TEXT, .min = 1, .max = ISSUER_NAME_BYTES_MAX}};
    static const struct parameter_list list = {"issuer", parameters, 1};
    struct parameter_text name = {0};
    if (!endpoint_query_read(req, loop, &list, &name, sizeof(name), NULL)) {
        return;
    }
    if (name.n == 0) {
        issuers_answer(req, loop);
        return;
    }
    const struct sign_in_input input = {.issuer = h2o_strdup(&req->pool, name.bytes, name.n).base};
    job_begin(req, loop, &input, discovered);
}
