/* Sends passwords to the password thread to be verified or hashed, and passes the results to the
 * waiting requests. */
#include "front/loop/passwords.h"

#include "base/clock.h"
#include "runtime/metrics.h"
#include "security/audit.h"
#include "security/token.h"

#include <assert.h>

struct job {
    struct login login;
    struct request *request;
    password_done done;
    /* The identity that the caller gets if the password is correct. */
    struct grants_identity identity;
};

/* Records a password check in the metrics and the audit trail. An unknown user name is left out of
 * the trail, because it may be a password that was typed into the wrong field. */
static void record_check(struct loop *loop, const struct job *job)
{
    static const enum metrics_counter counters[] = {[LOGIN_DONE] = METRIC_LOGINS_OK,
                                                    [LOGIN_WRONG] = METRIC_LOGINS_WRONG,
                                                    [LOGIN_SLOWED] = METRIC_LOGINS_SLOWED,
                                                    [LOGIN_BUSY] = METRIC_LOGINS_SLOWED};
    const enum login_result result = job->login.result;
    if (job->login.makes_hash || result == LOGIN_FAILED) {
        return;
    }
    metrics_add(counters[result], 1);
    if (result == LOGIN_DONE || result == LOGIN_WRONG) {
        audit_login(loop->server->options.audit, job->identity.name, &job->login.source,
                    result == LOGIN_DONE);
    }
}

static void job_done(struct inbox_job *returned)
{
    struct job *job = container_of(returned, struct job, login.job);
    struct password_answer answer = {
        .result = job->login.result, .wait_ms = job->login.wait_ms, .hash = job->login.hash};
    answer.identity = answer.result == LOGIN_DONE
                          ? job->identity
                          : (struct grants_identity){.kind = GRANTS_IDENTITY_WRONG,
                                                     .trusted = job->identity.trusted};
    record_check(job->request->loop, job);
    if (request_waits(job->request)) {
        job->done(job->request, &answer);
    }
    request_let_go(job->request);
    free(job);
}

/* Allocates a job. If out of memory, calls `done` with LOGIN_FAILED and returns NULL. */
static struct job *job_new(struct request *request, password_done done)
{
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL) {
        done(request, &(struct password_answer){.result = LOGIN_FAILED,
                                                .identity.kind = GRANTS_IDENTITY_WRONG});
        return NULL;
    }
    job->login.job.done = job_done;
    job->login.reply = request->loop->jobs;
    job->login.source = request->caller->source;
    job->request = request;
    job->done = done;
    return job;
}

static void job_submit(struct job *job, h2o_iovec_t password)
{
    assert(password.len <= PASSWORD_BYTES_MAX);
    memcpy(job->login.password, password.len > 0 ? password.base : "", password.len);
    job->login.password_len = password.len;
    request_hold(job->request);
    logins_submit(job->request->loop->server->logins, &job->login);
}

void password_begin_check(struct request *request, h2o_iovec_t name, h2o_iovec_t password,
                          password_done done)
{
    struct job *job = job_new(request, done);
    if (job == NULL) {
        return;
    }
    if (grants_name_valid(name.base, name.len) && password.len <= PASSWORD_BYTES_MAX) {
        memcpy(job->login.name, name.base, name.len);
    } else {
        password.len = 0; /* The name stays empty, which matches no user, so the check fails. */
    }
    const struct grants_user *user = grants_user(loop_grants(request->loop), job->login.name);
    /* The user of an issuer has no password, and is treated like an unknown one. */
    if (user != NULL && grants_user_is_local(user)) {
        memcpy(job->login.hash, user->password, sizeof(job->login.hash));
        memcpy(job->identity.name, job->login.name, sizeof(job->identity.name));
        job->identity.proof = user->password_id;
    }
    job->identity.kind = GRANTS_IDENTITY_PASSWORD;
    job->identity.trusted = request->caller->identity.trusted;
    job_submit(job, password);
}

void password_begin_hash(struct request *request, h2o_iovec_t password, password_done done)
{
    struct job *job = job_new(request, done);
    if (job != NULL) {
        job->login.makes_hash = true;
        job_submit(job, password);
    }
}

bool password_login(struct loop *loop, const struct grants_identity *identity, bool slides,
                    char ret_login[static PASSWORD_LOGIN_BYTES])
{
    static_assert(PASSWORD_LOGIN_BYTES == TOKEN_TEXT_BYTES, "a login fits");
    const struct grants *grants = loop_grants(loop);
    if (identity->kind != GRANTS_IDENTITY_PASSWORD || !grants_identity_holds(grants, identity)) {
        return false;
    }
    const struct token_terms terms = {
        .now_ms = clock_wall_ms(), .ttl_ms = loop->server->options.login_ttl_ms, .slides = slides};
    return token_make_login(grants, grants_identity_user(grants, identity), terms, ret_login) != 0;
}
