/* Sends ID tokens and codes to the thread that verifies them, and passes the results to the waiting
 * requests. */
#include "front/loop/id_tokens.h"

#include "runtime/metrics.h"
#include "security/audit.h"

#include <openssl/crypto.h>

struct job {
    struct sign_in sign_in;
    struct request *request;
    id_token_done done;
    struct grants *grants;
    size_t texts_bytes;
    char texts[]; /* The strings of sign_in.input */
};

/* Allocates a job with a copy of `input`. Returns NULL if memory runs out. */
static struct job *job_new(struct sign_in_input input)
{
    const char **texts[] = {&input.id_token,     &input.issuer, &input.code, &input.code_verifier,
                            &input.redirect_uri, &input.nonce,  &input.iss};
    const size_t n = sizeof(texts) / sizeof(*texts);
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) {
        bytes += *texts[i] != NULL ? strlen(*texts[i]) + 1 : 0;
    }
    struct job *job = calloc(1, sizeof(*job) + bytes);
    if (job == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        if (*texts[i] != NULL) {
            const size_t text_bytes = strlen(*texts[i]) + 1;
            *texts[i] = memcpy(job->texts + job->texts_bytes, *texts[i], text_bytes);
            job->texts_bytes += text_bytes;
        }
    }
    job->sign_in.input = input;
    return job;
}

static void refusal_record(struct loop *loop, const struct sign_in *sign_in)
{
    if (sign_in->result == SIGN_IN_WRONG) {
        metrics_add(METRIC_LOGINS_WRONG, 1);
        audit_sign_in(loop->server->options.audit,
                      &(struct audit_sign_in){.user = "",
                                              .source = &sign_in->source,
                                              .refusal = sign_in->reason,
                                              .issuer = sign_in->issuer,
                                              .claims = sign_in->claims});
    } else if (sign_in->result == SIGN_IN_SLOWED) {
        metrics_add(METRIC_LOGINS_SLOWED, 1);
    }
}

static void job_done(struct inbox_job *returned)
{
    struct job *job = container_of(returned, struct job, sign_in.job);
    refusal_record(job->request->loop, &job->sign_in);
    if (request_waits(job->request)) {
        request_restart(job->request);
        job->done(job->request, &job->sign_in);
    }
    request_let_go(job->request);
    json_decref(job->sign_in.claims);
    json_decref(job->sign_in.authorization_endpoint);
    grants_release(job->grants);
    OPENSSL_cleanse(job->texts, job->texts_bytes);
    free(job);
}

void id_token_begin(struct request *request, const struct sign_in_input *input, id_token_done done)
{
    struct loop *loop = request->loop;
    struct job *job = job_new(*input);
    if (job == NULL) {
        done(request, &(struct sign_in){.result = SIGN_IN_FAILED, .reason = "out of memory"});
        return;
    }
    job->request = request;
    job->done = done;
    job->sign_in.grants = grants_registry_renew(loop->server->options.grants, &job->grants);
    job->sign_in.job.done = job_done;
    job->sign_in.reply = loop->jobs;
    job->sign_in.source = request->caller->source;
    request->no_timeout = true;
    request_hold(request);
    sign_ins_submit(loop->server->sign_ins, &job->sign_in);
}
