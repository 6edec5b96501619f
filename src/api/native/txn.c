/* Serves POST /txn: parses a transaction, runs it with kv_branch(), and sends the results as JSON.
 * Runs on the loop's thread. */
#include "api/native/txn.h"

#include "api/native/call.h"
#include "api/native/keys.h"
#include "api/native/row.h"
#include "api/native/txn_body.h"
#include "base/json/text.h"
#include "base/json/writer.h"
#include "front/http/respond.h"
#include "front/loop/write_gate.h"

#include <string.h>

#define ANSWER_BYTES_MAX (32u << 20)

enum mode {
    MODE_TXN,
    MODE_DRY_RUN,
    /* POST /key?rows: the body is a JSON list of keys with their values, which are all written. */
    MODE_ROWS,
};

/* The state of one transaction. It is allocated in the request's memory pool. */
struct run {
    struct runner runner; /* Must be the first field */
    enum mode mode;
};

/* ---- Encoding and sending the transaction's results ---- */

static void result_write(struct text *text, const struct kv_op *op, const struct kv_result *result)
{
    if (op->type == KV_RANGE && result->kvs.n == 0) {
        json_put_raw(text, NULL, H2O_STRLIT("null"));
        return;
    }
    json_object_begin(text, NULL);
    if (op->type == KV_RANGE) {
        row_write(text, &result->kvs.rows[0], true);
    } else if (op->type == KV_PUT) {
        json_put_u64(text, "revision", result->revision);
    } else if (op->delete_range.is_prefix) {
        json_put_u64(text, "deleted", result->count);
    } else {
        json_put_bool(text, "existed", result->count > 0);
    }
    json_object_end(text);
}

static void answer(struct run *run)
{
    struct kv_call *call = &run->runner.call;
    const struct kv_branch *branch = call->context;
    const struct kv_result *whole = &call->result;
    const struct kv_op *ops = whole->succeeded ? branch->success.ops : branch->failure.ops;
    struct text text = {0};

    (void)text_room(&text, call->txn.answer_bytes + 128);
    json_object_begin(&text, NULL);
    json_put_u64(&text, "revision", call->revision);
    if (run->mode == MODE_DRY_RUN) {
        json_put_bool(&text, "succeeded", whole->succeeded);
        json_put_bool(&text, "dry_run", true);
    } else if (run->mode == MODE_TXN) {
        json_put_bool(&text, "succeeded", whole->succeeded);
        json_array_begin(&text, "results");
        for (size_t i = 0; i < whole->n_answers; i++) {
            result_write(&text, &ops[i], &whole->answers[i]);
        }
        json_array_end(&text);
    }
    json_object_end(&text);
    native_call_answer(&run->runner, h2o_iovec_init("", 0), kv_call_blob(call, &text),
                       h2o_iovec_init("\n", 1));
}

static void done(struct runner *runner)
{
    struct kv_call *call = &runner->call;

    if (call->error == KV_REFUSED && call->cause == REPLICA_REFUSED) {
        call->result = (struct kv_result){.type = KV_BRANCH};
        answer((struct run *)runner);
    } else if (call->error == KV_ANSWER_TOO_LARGE) {
        kv_call_answered(call);
        respond_error(request_take(runner->request), runner->loop, 413, "too_large",
                      "the values that were asked for have more than 32 MiB",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (call->error == KV_TOO_MANY_OPS) {
        respond_error(request_take(runner->request), runner->loop, 413, "too_many_operations",
                      "the conditions and gets of a transaction name at most 4096 different keys",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (!native_call_failed(runner, true)) {
        answer((struct run *)runner);
    }
}

/* ---- Parsing the request, and starting the transaction ---- */

/* Estimates the size of a row's key and value in JSON. Escaping matters, because a control
 * character takes six bytes. */
static size_t encoded_bytes(const struct kv_row *row)
{
    size_t n;

    return JSON_ESCAPE_BYTES * row->key.n + (json_text_measure(row->value.at, row->value.n, &n)
                                                 ? n
                                                 : row->value.n + row->value.n / 3);
}

/* Whether the state machine can execute the transaction without any prior read: it has no `else`,
 * no `get`, and no condition on a value. *ret_has_token tells whether a condition checks a lock's
 * fencing token. */
static bool is_direct(const struct kv_branch *branch, bool *ret_has_token)
{
    bool direct = branch->failure.n == 0;

    *ret_has_token = false;
    for (size_t i = 0; i < branch->n_compares; i++) {
        direct = direct && branch->compares[i].target != KV_COMPARE_VALUE;
        *ret_has_token = *ret_has_token || branch->compares[i].target == KV_COMPARE_TOKEN;
    }
    for (size_t i = 0; i < branch->success.n; i++) {
        direct = direct && branch->success.ops[i].type != KV_RANGE;
    }
    return direct;
}

/* Parses the body, and starts the transaction. Sends an error response if the body is invalid. */
static void run_new(const struct write_request *write, enum mode mode)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct kv_branch_options options = {.txn = {.origin = write->origin,
                                                .bytes_max = ANSWER_BYTES_MAX,
                                                .encoded_bytes = encoded_bytes}};
    struct body_error error = {0};
    struct run *run = native_call_new(req, loop, NULL, sizeof(*run), done);
    bool has_token = false;

    if (run == NULL) {
        return;
    }
    struct kv_call *call = &run->runner.call;
    struct kv_branch *branch;
    if (mode == MODE_ROWS) {
        branch = txn_body_read_rows(&call->arena, req->entity.base, req->entity.len,
                                    call->value_bytes_max, &error);
    } else {
        branch = txn_body_read(&call->arena, req->entity.base, req->entity.len,
                               call->value_bytes_max, &error);
    }
    if (branch != NULL) {
        options.is_direct = is_direct(branch, &has_token);
    }
    if (has_token && !options.is_direct) {
        branch = NULL;
        (void)body_refuse(
            &error, 400, "invalid_body",
            "a condition on a lock's token goes with neither `else`, `get` nor `value`");
    }
    if (branch == NULL) {
        char field[64];
        snprintf(field, sizeof(field), RESPOND_FIELD("place", "%s"), error.place);
        respond_error_with(request_take(run->runner.request), loop, error.status, error.code,
                           error.message, RESPOND_OUTCOME_NOT_APPLIED,
                           *error.place != '\0' ? field : "");
        return;
    }
    if (mode == MODE_DRY_RUN) {
        options.is_dry = call->peeks = true;
        options.txn.is_dry = write_gate_has_rules(loop);
        options.txn.origin = (struct kv_origin){0};
    }
    run->mode = mode;
    call->context = branch;
    kv_branch(call, branch, &options);
    runner_run(&run->runner);
}

void txn_endpoint(const struct write_request *write)
{
    if (native_json_is_taken(write->req, write->loop)) {
        run_new(write, write->query.dry_run ? MODE_DRY_RUN : MODE_TXN);
    }
}

void txn_rows_endpoint(const struct write_request *write)
{
    run_new(write, MODE_ROWS);
}
