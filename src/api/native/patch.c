/* Serves PATCH /key/K: applies a JSON merge patch (RFC 7396) to the key's value with kv_update().
 * Runs on the loop's thread. */
#include "api/native/patch.h"

#include "api/native/call.h"
#include "api/native/value_answer.h"
#include "core/kv/update.h"
#include "document/json/merge.h"
#include "front/http/respond.h"
#include "front/loop/key_queue.h"
#include "front/rules/write_gate.h"

#include <stdlib.h>

/* The state of one PATCH. It is allocated in the request's memory pool. */
struct patching {
    struct runner runner;
    struct key_ticket *ticket;
    struct kv_update update;
    struct body_range patch;
    /* The error of the most recent failed attempt to apply the patch to the key's value. */
    struct body_error error;
};

static enum kv_update_outcome patch_edit(struct kv_call *call, struct kv_bytes *value)
{
    struct patching *patching =
        container_of((struct kv_update *)call->context, struct patching, update);
    const char *at = value->n > 0 ? value->at : "";
    const struct kv_bytes key = patching->update.key;
    const size_t mark = write_gate_mark_bytes(patching->runner.loop, key.at, key.n, at, value->n);
    struct text result;

    if (!json_merge((struct body_range){at + mark, at + value->n}, patching->patch,
                    call->value_bytes_max, &result, &patching->error)) {
        value->at = NULL;
        return patching->error.status == 409   ? KV_UPDATE_UNFIT
               : patching->error.status == 413 ? KV_UPDATE_TOO_LARGE
                                               : KV_UPDATE_DONE;
    }
    *value = (struct kv_bytes){arena_copy(&call->work, result.bytes, result.n), result.n};
    free(result.bytes);
    return KV_UPDATE_DONE;
}

static void guard_refuse(h2o_req_t *req, struct loop *loop, const struct kv_update *update)
{
    const struct kv_write *write = &update->write;

    change_refuse(req, loop,
                  update->guard < write->n_guards &&
                      write->guards[update->guard].target == KV_COMPARE_TOKEN,
                  update->present);
}

static void patch_done(struct runner *runner)
{
    const struct patching *patching = container_of(runner, struct patching, runner);
    /* This error may be unset if the outcome is the stored result of an earlier request with the
     * same Idempotency-Key. */
    const struct body_error *error = &patching->error;
    struct loop *loop = runner->loop;

    key_ticket_end(patching->ticket);
    if (change_failed(runner, true)) {
        return;
    }
    kv_call_answered(&runner->call);
    h2o_req_t *req = request_take(runner->request);
    switch (patching->update.outcome) {
    case KV_UPDATE_DONE:
        change_answer(req, loop, runner->call.revision);
        break;
    case KV_UPDATE_ABSENT:
        value_answer_error(req, loop, TIERS_NOT_FOUND);
        break;
    case KV_UPDATE_UNFIT:
        respond_error(req, loop, 409, "not_json",
                      error->status == 409 ? error->message : "the key's value was not JSON",
                      RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case KV_UPDATE_TOO_LARGE:
        respond_error(req, loop, 413, "value_too_large",
                      error->status == 413 ? error->message : "the patched value was too large",
                      RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case KV_UPDATE_GUARDED:
        guard_refuse(req, loop, &patching->update);
        break;
    }
}

static void ticket_disposed(void *ticket)
{
    key_ticket_end(ticket);
}

void patch_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                  struct kv_bytes key)
{
    const char *body = req->entity.len > 0 ? req->entity.base : "";
    const struct body_range patch = {body, body + req->entity.len};
    struct body_error error;

    if (!json_merge_check(patch, &error)) {
        respond_error(req, loop, error.status, error.code, error.message,
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    struct patching *patching =
        native_call_new(req, loop, NULL, RUNNER_OWNER_BYTES(patching), patch_done);
    if (patching != NULL) {
        patching->patch = patch;
        patching->update = (struct kv_update){.key = key,
                                              .write = change->write,
                                              .is_dry = change->query.dry_run,
                                              .edit = patch_edit};
        kv_update(&patching->runner.call, &patching->update);
        patching->ticket =
            h2o_mem_alloc_shared(&req->pool, sizeof(*patching->ticket), ticket_disposed);
        key_ticket_await(patching->ticket, &patching->runner, key);
    }
}
