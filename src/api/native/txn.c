/* Serves POST /txn: parses a transaction, runs it with kv_branch(), and sends the results as JSON.
 * A transaction that cannot write is a read like any other, which followers serve too. Runs on the
 * loop's thread. */
#include "api/native/txn.h"

#include "api/native/call.h"
#include "api/native/keys.h"
#include "api/native/row.h"
#include "api/native/txn_body.h"
#include "api/native/when.h"
#include "document/json/text.h"
#include "document/json/writer.h"
#include "front/http/forward.h"
#include "front/http/respond.h"
#include "front/rules/write_gate.h"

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
    struct runner runner;
    enum mode mode;
    bool is_read_only;
};

/* ---- Encoding and sending the transaction's results ---- */

static void prefix_write(struct text *text, const struct kv_range *range,
                         const struct kv_result *result)
{
    json_put_u64(text, "count", result->count);
    json_array_begin(text, "keys");
    for (size_t i = 0; i < result->kvs.n; i++) {
        json_object_begin(text, NULL);
        row_write(text, &result->kvs.rows[i], !range->keys_only);
        json_object_end(text);
    }
    json_array_end(text);
}

static void result_write(struct text *text, const struct kv_op *op, const struct kv_result *result)
{
    if (op->type == KV_RANGE && !op->range.is_prefix && result->kvs.n == 0) {
        json_put_raw(text, NULL, H2O_STRLIT("null"));
        return;
    }
    json_object_begin(text, NULL);
    if (op->type == KV_RANGE && op->range.is_prefix) {
        prefix_write(text, &op->range, result);
    } else if (op->type == KV_RANGE) {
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
        answer(container_of(runner, struct run, runner));
    } else if (call->error == KV_ANSWER_TOO_LARGE) {
        kv_call_answered(call);
        respond_error(request_take(runner->request), runner->loop, 413, "too_large",
                      "the values that were asked for have more than 32 MiB",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (call->error == KV_DUPLICATE_KEY) {
        respond_error(request_take(runner->request), runner->loop, 400, "invalid_body",
                      "a branch that gets a prefix cannot put a key twice, or both put and "
                      "delete it",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (call->error == KV_TOO_MANY_OPS) {
        respond_error(request_take(runner->request), runner->loop, 413, "too_many_operations",
                      "the conditions and gets of a transaction name at most 4096 different keys",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (!native_call_failed(runner,
                                   !container_of(runner, struct run, runner)->is_read_only)) {
        answer(container_of(runner, struct run, runner));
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

/* What a transaction contains, in its conditions and in both branches. */
struct contents {
    bool has_token;  /* A condition on a lock's fencing token */
    bool needs_rows; /* Anything that the state machine cannot do without a prior read */
    bool changes_keys;
};

static void ops_survey(const struct kv_ops *ops, struct contents *contents)
{
    for (size_t i = 0; i < ops->n; i++) {
        const struct kv_op *op = &ops->ops[i];
        contents->needs_rows |= op->type == KV_RANGE;
        contents->changes_keys |= op->type != KV_RANGE;
    }
}

static struct contents contents_of(const struct kv_branch *branch)
{
    struct contents contents = {.needs_rows = branch->failure.n > 0};

    for (size_t i = 0; i < branch->n_compares; i++) {
        const enum kv_compare_target target = branch->compares[i].target;
        contents.needs_rows |= target == KV_COMPARE_VALUE || target == KV_COMPARE_PREFIX;
        contents.has_token |= target == KV_COMPARE_TOKEN;
    }
    ops_survey(&branch->success, &contents);
    ops_survey(&branch->failure, &contents);
    return contents;
}

/* Chooses how the transaction runs. Returns false and fills `error` if its parts do not fit
 * together, or do not fit the query. */
static bool options_choose(const struct kv_branch *branch, bool has_read_parameters,
                           struct kv_branch_options *options, struct body_error *error)
{
    const struct contents contents = contents_of(branch);

    options->txn.is_read_only = !contents.changes_keys && !contents.has_token;
    options->is_direct = !options->txn.is_read_only && !contents.needs_rows;
    if (contents.has_token && contents.needs_rows) {
        return body_refuse(error, 400, "invalid_body",
                           "a condition on a lock's token goes with neither `else`, `get`, `value` "
                           "nor a condition on a prefix");
    }
    if (!options->txn.is_read_only && has_read_parameters) {
        return body_refuse(error, 400, "invalid_query",
                           "level, max_stale and peek are for reads: this transaction has a put, a "
                           "delete or a token");
    }
    return true;
}

static void body_error_respond(struct run *run, const struct body_error *error)
{
    struct loop *loop = run->runner.loop;
    char field[64];

    snprintf(field, sizeof(field), RESPOND_FIELD("place", "%s"), error->place);
    respond_error_with(request_take(run->runner.request), loop, error->status, error->code,
                       error->message, RESPOND_OUTCOME_NOT_APPLIED,
                       *error->place != '\0' ? field : "");
}

static void run_new(const struct write_request *write, enum mode mode, struct txn_time time);

/* A transaction that waits for the revision of its time. It is allocated in the request's pool. */
struct postponed {
    struct write_request write;
    enum mode mode;
    struct when when;
};

static void run_resume(h2o_req_t *, struct loop *, uint64_t revision, void *context)
{
    const struct postponed *postponed = context;

    run_new(&postponed->write, postponed->mode, (struct txn_time){postponed->when, revision});
}

/* Drops the run, looks up the time, and begins again. */
static void run_postpone(struct run *run, const struct write_request *write, enum mode mode,
                         struct when when)
{
    h2o_req_t *req = request_take(run->runner.request);
    struct postponed *postponed = h2o_mem_alloc_pool(&req->pool, sizeof(*postponed));

    *postponed = (struct postponed){*write, mode, when};
    when_look_up(req, write->loop, "unchanged_since", when, run_resume, postponed);
}

/* Parses the body, and starts the transaction. Sends an error response if the body is invalid.
 * `time` is all zero until the body's time has been looked up. */
static void run_new(const struct write_request *write, enum mode mode, struct txn_time time)
{
    const bool is_resumed = time.when.kind != WHEN_REVISION;
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    const uint64_t given = mode != MODE_ROWS ? write->query.given : 0;
    struct uri_query read = write->query.read;
    char error_text[URI_ERROR_BYTES];
    struct kv_branch_options options = {.txn = {.origin = write->origin,
                                                .bytes_max = ANSWER_BYTES_MAX,
                                                .encoded_bytes = encoded_bytes,
                                                .needs_snapshot = true}};
    struct body_error error = {0};

    if ((given & TXN_GIVEN_MAX_STALE) != 0 && !uri_staleness_bound(&read, error_text)) {
        respond_error(req, loop, 400, "invalid_query", error_text, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (write->query.assume_write && mode != MODE_DRY_RUN) {
        respond_error(req, loop, 400, "invalid_query", "assume_write goes only with dry_run",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    struct run *run = native_call_new(req, loop, &read, RUNNER_OWNER_BYTES(run), done);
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
                               call->value_bytes_max, &time, &error);
    }
    if (branch == NULL ||
        !options_choose(branch, (given & TXN_GIVEN_READ) != 0, &options, &error)) {
        body_error_respond(run, &error);
        return;
    }
    if (time.when.kind != WHEN_REVISION && !is_resumed) {
        run_postpone(run, write, mode, time.when);
        return;
    }
    if (options.txn.is_read_only) {
        /* A read is safe to repeat, so its Idempotency-Key needs no entry in the log. */
        run->runner.request->id = NULL;
        call->request_id = (struct kv_bytes){0};
    } else if (!forward_confirms(req, loop)) {
        respond_redirect(request_take(run->runner.request), loop);
        return;
    }
    if (mode == MODE_DRY_RUN) {
        options.is_dry = call->peeks = true;
        options.assumes_write = write->query.assume_write;
        options.txn.is_dry = write_gate_has_rules(loop);
        options.txn.origin = (struct kv_origin){0};
    }
    run->mode = mode;
    run->is_read_only = options.txn.is_read_only;
    call->context = branch;
    kv_branch(call, branch, &options);
    runner_run(&run->runner);
}

void txn_endpoint(const struct write_request *write)
{
    if (native_json_fits(write->req, write->loop)) {
        run_new(write, write->query.dry_run ? MODE_DRY_RUN : MODE_TXN, (struct txn_time){0});
    }
}

void txn_rows_endpoint(const struct write_request *write)
{
    run_new(write, MODE_ROWS, (struct txn_time){0});
}
