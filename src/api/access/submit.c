/* See submit.h. */
#include "api/access/submit.h"

#include "front/passwords.h"
#include "http/respond.h"

#include <inttypes.h>
#include <stdio.h>

void access_token_id(const struct grants_token *token, char ret_id[static TOKEN_ID_BYTES])
{
    snprintf(ret_id, TOKEN_ID_BYTES, "%016" PRIx64, grants_token_id(token));
}

void access_refuse(h2o_req_t *req, struct loop *loop, enum grants_refusal refusal)
{
    static const struct {
        int status;
        const char *code;
    } answers[GRANTS_REFUSALS_N] = {
        [GRANTS_ACCEPTED] = {400, "invalid_body"}, [GRANTS_INVALID] = {400, "invalid_body"},
        [GRANTS_USER_EXISTS] = {409, "exists"},    [GRANTS_NO_USER] = {404, "no_user"},
        [GRANTS_ROLE_EXISTS] = {409, "exists"},    [GRANTS_NO_ROLE] = {404, "no_role"},
        [GRANTS_ROLE_NOT_HELD] = {404, "no_role"}, [GRANTS_NO_GRANT] = {404, "no_grant"},
        [GRANTS_TOKEN_EXISTS] = {409, "exists"},   [GRANTS_NO_TOKEN] = {404, "no_token"},
        [GRANTS_NO_ADMIN] = {409, "last_admin"},   [GRANTS_BUILT_IN] = {409, "built_in"},
        [GRANTS_TOO_MANY] = {409, "too_many"},
    };
    refusal = refusal < GRANTS_REFUSALS_N ? refusal : GRANTS_INVALID;
    respond_error(req, loop, answers[refusal].status, answers[refusal].code,
                  grants_refusal_text(refusal), OUTCOME_NOT_APPLIED);
}

/* NULL if there are none. */
static json_t *names_split(const char *names)
{
    json_t *array = names != NULL ? json_array() : NULL;
    while (names != NULL && *names != '\0') {
        const size_t n = strcspn(names, ",");
        json_array_append_new(array, json_stringn(names, n));
        names += n + (names[n] == ',');
    }
    return array;
}

static void replied(struct request *request, const struct replica_operation *operation)
{
    const struct submission *submission = request->own;
    struct loop *loop = request->loop;
    if (operation->status == REPLICA_REFUSED) {
        access_refuse(request_take(request), loop, (enum grants_refusal)operation->present);
        return;
    }
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, true);
        return;
    }
    char id[TOKEN_ID_BYTES];
    if (submission->secret != NULL) {
        access_token_id(submission->change.token, id);
    }
    const struct grants *grants = loop_grants(loop);
    json_t *answer =
        json_pack("{sI sb ss* ss* so*}", "version", (json_int_t)grants->version, "enabled",
                  grants->enabled, "id", submission->secret != NULL ? id : NULL, "token",
                  submission->secret, "lagging", names_split(operation->lagging));
    char *text = json_dumps(answer, JSON_COMPACT);
    json_decref(answer);
    h2o_req_t *req = request_take(request);
    if (text == NULL) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", OUTCOME_UNKNOWN);
        return;
    }
    const size_t n = strlen(text);
    text[n] = '\n';
    respond_json(req, loop, operation->lagging != NULL ? 202 : 200, text, n + 1);
    free(text);
}

static void change_submit(struct request *request)
{
    struct submission *submission = request->own;
    struct grants_change *change = &submission->change;
    change->enables = true;
    change->adds_root = identity_is_founder(loop_grants(request->loop), &request->caller->identity);
    request_submit(request, replica_grant_new(change), replied);
}

static void hashed(struct request *request, const struct password_answer *answer)
{
    struct submission *submission = request->own;
    struct loop *loop = request->loop;
    const enum verdict verdict = caller_check(loop, request->caller, submission->rights,
                                              (struct scope){.shape = SCOPE_CLUSTER});
    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, submission->rights);
    } else if (answer->result != LOGIN_DONE) {
        respond_unavailable(request_take(request), loop, "busy",
                            "too many passwords wait for their hash", OUTCOME_NOT_APPLIED);
    } else {
        submission->change.password = answer->hash;
        change_submit(request);
    }
}

void access_submit(h2o_req_t *req, struct loop *loop, const struct submission *submission)
{
    struct request *request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    request->own = memcpy(h2o_mem_alloc_pool(&req->pool, sizeof(*submission)), submission,
                          sizeof(*submission));
    if (submission->password.len > 0) {
        password_begin_hash(request, submission->password, hashed);
    } else {
        change_submit(request);
    }
}
