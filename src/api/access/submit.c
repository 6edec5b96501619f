/* Submits a change of users and roles to the cluster, and sends the response. Two kinds of change
 * need a step before that: a new password is hashed, and a token that is to be removed is looked up
 * by its id. The caller's rights are checked again after either step.
 *
 * A call (struct kv_call) is one operation of the key-value core. A runner executes a call for a
 * request, and then invokes a callback.
 */
#include "api/access/submit.h"

#include "base/new_name.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"
#include "front/loop/passwords.h"
#include "front/loop/runner.h"
#include "security/grant_json.h"
#include "state/grants/issuer.h"
#include "state/grants/stamp.h"

#include <inttypes.h>
#include <stdio.h>

/* The state of a request that changes users or roles. Allocated in the request's pool. */
struct changing {
    struct runner runner;
    struct access_submission submission;
    struct grants_token token;
};

void access_token_id(const struct grants_token *token, char ret_id[static ACCESS_TOKEN_ID_BYTES])
{
    snprintf(ret_id, ACCESS_TOKEN_ID_BYTES, "%016" PRIx64, grants_token_id(token));
}

void access_refuse(h2o_req_t *req, struct loop *loop, enum grants_refusal refusal)
{
    static const struct {
        int status;
        const char *code;
    } answers[GRANTS_REFUSALS_N] = {
        [GRANTS_ACCEPTED] = {400, "invalid_body"},
        [GRANTS_INVALID] = {400, "invalid_body"},
        [GRANTS_USER_EXISTS] = {409, "exists"},
        [GRANTS_NO_USER] = {404, "no_user"},
        [GRANTS_ROLE_EXISTS] = {409, "exists"},
        [GRANTS_NO_ROLE] = {404, "no_role"},
        [GRANTS_ROLE_NOT_HELD] = {404, "no_role"},
        [GRANTS_NO_GRANT] = {404, "no_grant"},
        [GRANTS_TOKEN_EXISTS] = {409, "exists"},
        [GRANTS_NO_TOKEN] = {404, "no_token"},
        [GRANTS_NO_ADMIN] = {409, "last_admin"},
        [GRANTS_BUILT_IN] = {409, "built_in"},
        [GRANTS_TOO_MANY] = {409, "too_many"},
        [GRANTS_NO_ISSUER] = {404, "no_issuer"},
        [GRANTS_NO_TRUST] = {404, "no_trust"},
        [GRANTS_TOO_MANY_TRUSTS] = {409, "too_many"},
        [GRANTS_USER_OF_ISSUER] = {409, "user_of_issuer"},
        [GRANTS_NAME_TAKEN] = {409, "exists"},
        [GRANTS_OUTDATED] = {503, "unavailable"},
        [GRANTS_LOCKOUT] = {409, "last_admin"},
    };
    refusal = refusal < GRANTS_REFUSALS_N ? refusal : GRANTS_INVALID;
    respond_error(req, loop, answers[refusal].status, answers[refusal].code,
                  grants_refusal_text(refusal), RESPOND_OUTCOME_NOT_APPLIED);
}

/* Sends the response once the cluster has applied or refused the change. */
static void changed(struct runner *runner)
{
    const struct access_submission *submission =
        &container_of(runner, struct changing, runner)->submission;
    const struct replica_operation *operation = runner->call.reply;
    struct request *request = runner->request;
    struct loop *loop = runner->loop;
    if (runner->call.error != KV_OK && runner->call.cause == REPLICA_REFUSED) {
        access_refuse(request_take(request), loop, (enum grants_refusal)operation->present);
        return;
    }
    if (runner->call.error != KV_OK) {
        call_error_respond(runner, true);
        return;
    }
    if (submission->is_random && (operation->marks & COMMAND_REPEATED) != 0) {
        respond_unavailable(
            request_take(request), loop, "result_forgotten",
            "a request with this Idempotency-Key has made the token, and its secret "
            "is stored nowhere: remove it, and make another",
            RESPOND_OUTCOME_UNKNOWN);
        return;
    }
    const struct grants *grants = loop_grants(loop);
    char id[ACCESS_TOKEN_ID_BYTES];
    json_t *expiry = NULL;
    if (submission->secret != NULL) {
        access_token_id(submission->change.token, id);
        /* A repeated request reports the expiry that its first attempt has stored. */
        const struct grants_token_place *stored =
            grants_token(grants, submission->change.token->digest);
        expiry = grant_json_expiry(stored != NULL ? stored->token : submission->change.token);
    }
    const bool is_kept = (operation->marks & COMMAND_KEPT) != 0;
    const struct grants_stamp stamp =
        is_kept ? grants_stamp_decode(operation->grants_stamp) : grants_stamp_of(grants);
    json_t *answer = json_pack(
        "{sI sb ss* ss* so*}", "version", (json_int_t)stamp.version, "enabled", stamp.enabled, "id",
        submission->secret != NULL ? id : NULL, "token", submission->secret, "expires_ms", expiry);
    if (submission->warnings != NULL) {
        json_object_set(answer, "warnings", submission->warnings);
    }
    respond_confirmed(request_take(request), loop, answer, operation->lagging);
}

static void change_submit(struct changing *changing)
{
    struct runner *runner = &changing->runner;
    struct grants_change *change = &changing->submission.change;
    change->enables = true;
    change->adds_root =
        grants_identity_is_founder(loop_grants(runner->loop), runner->call.identity);
    change->certified = grants_identity_certified(runner->call.identity);
    runner->done = changed;
    kv_operate(&runner->call, replica_grant_new(change));
    runner_run(runner);
}

/* Checks the caller's rights again, because they may have been revoked during the hashing or the
 * token lookup. Returns false if it has sent an error response. */
static bool is_still_permitted(struct changing *changing)
{
    struct runner *runner = &changing->runner;
    if (!kv_permit(&runner->call, changing->submission.rights,
                   (struct grants_scope){.shape = GRANTS_SCOPE_CLUSTER})) {
        call_error_respond(runner, true);
        return false;
    }
    return true;
}

static void hashed(struct request *request, const struct password_answer *answer)
{
    struct changing *changing = container_of(request->runner, struct changing, runner);
    if (!is_still_permitted(changing)) {
        return;
    }
    if (answer->result != LOGIN_DONE) {
        respond_unavailable(request_take(request), changing->runner.loop, "busy",
                            "too many passwords wait for their hash", RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        changing->submission.change.password = answer->hash;
        change_submit(changing);
    }
}

/* Looks up the token to remove by its id, and submits the change. Runs once this node has applied
 * all changes that were committed before the request arrived.
 *
 * The change is submitted even if the token is not found. The request may be a retry with an
 * Idempotency-Key, whose first attempt has removed the token.
 */
static void token_find(struct runner *runner)
{
    struct changing *changing = container_of(runner, struct changing, runner);
    struct access_submission *submission = &changing->submission;
    if (runner->call.error != KV_OK) {
        call_error_respond(runner, false);
        return;
    }
    if (!is_still_permitted(changing)) {
        return;
    }
    const struct grants_user *user =
        grants_user(loop_grants(runner->loop), submission->change.name);
    for (size_t i = 0; user != NULL && i < user->n_tokens; i++) {
        char id[ACCESS_TOKEN_ID_BYTES];
        access_token_id(&user->tokens[i], id);
        if (strcmp(id, submission->token_id) == 0) {
            changing->token = user->tokens[i];
        }
    }
    submission->change.token = &changing->token;
    change_submit(changing);
}

/* Whether the change would create a user, role or issuer. */
static bool creates_name(const struct grants *grants, const struct grants_change *change)
{
    if (change->verb == GRANTS_USER_ADD || change->verb == GRANTS_USER_SET) {
        return grants_user(grants, change->name) == NULL;
    }
    if (change->verb == GRANTS_ROLE_ADD || change->verb == GRANTS_ROLE_SET) {
        return grants_role(grants, change->name) == NULL;
    }
    return change->verb == GRANTS_ISSUER_SET && grants_issuer(grants, change->name) == NULL;
}

void access_submit(h2o_req_t *req, struct loop *loop, const struct access_submission *submission)
{
    if (creates_name(loop_grants(loop), &submission->change) &&
        !new_name_is_allowed(submission->change.name)) {
        respond_error(req, loop, 400, "invalid_name",
                      "a new name has no control characters and no blank at either end, and is "
                      "neither . nor .., which a proxy "
                      "would remove from the path",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    struct changing *changing =
        endpoint_runner_new(req, loop, RUNNER_OWNER_BYTES(changing), token_find);
    if (changing == NULL) {
        return;
    }
    changing->submission = *submission;
    if (submission->token_id != NULL) {
        changing->runner.call.freshness.level = KV_CONFIRMED;
        kv_catch_up(&changing->runner.call);
        runner_run(&changing->runner);
    } else if (submission->password.len > 0) {
        changing->runner.request->runner = &changing->runner;
        password_begin_hash(changing->runner.request, submission->password, hashed);
    } else {
        change_submit(changing);
    }
}
