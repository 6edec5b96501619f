/* Consul's PUT /v1/txn: parses the operations, runs them as one transaction (txn_plan.h), and
 * encodes the results.
 *
 * A failed transaction gets 409 with a list of all operations that failed, or 403 if the caller
 * lacks the right for an operation.
 */
#include "api/consul/txn.h"

#include "api/consul/answer.h"
#include "api/consul/call.h"
#include "api/consul/entry.h"
#include "api/consul/txn_plan.h"
#include "document/json/writer.h"

#include <stdio.h>
#include <string.h>

static void state_disposed(void *pointer)
{
    txn_ops_free(&((struct txn_state *)pointer)->body);
}

static void succeed(struct runner *runner)
{
    struct kv_call *call = &runner->call;
    const struct kv_rows *results = &((const struct txn_state *)call->context)->results;
    struct text json = {0};

    (void)text_room(&json, call->txn.answer_bytes);
    for (size_t i = 0; i < results->n; i++) {
        text_add_string(&json, i == 0 ? "{\"KV\":" : ",{\"KV\":");
        entry_write(&json, &results->rows[i]);
        text_add_string(&json, "}");
    }
    answer_add_index(runner->request->req, runner->loop, call->revision);
    consul_call_answer(runner, "{\"Results\":[", kv_call_blob(call, &json), "],\"Errors\":null}");
}

/* Sends 409 with one error for each operation that has failed. */
static void fail(struct runner *runner)
{
    const struct txn_state *state = runner->call.context;
    char what[TIERS_LONG_KEY_BYTES_MAX + 128];
    struct text json = {0};

    text_add_string(&json, "{\"Results\":null,\"Errors\":[");
    for (size_t i = 0; i < state->body.n; i++) {
        if (state->failures[i] == NULL) {
            continue;
        }
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* The formats are literals in txn_plan.c */
        snprintf(what, sizeof(what), state->failures[i], (int)state->body.ops[i].key_len,
                 state->body.ops[i].key);
#pragma GCC diagnostic pop
        json_object_begin(&json, NULL);
        json_put_u64(&json, "OpIndex", i);
        text_add_string(&json, ",\"What\":");
        entry_write_key(&json, what, strlen(what));
        json_object_end(&json);
    }
    text_add_string(&json, "]}");
    kv_call_answered(&runner->call);
    answer_json(request_take(runner->request), runner->loop, 409, &json);
}

static void done(struct runner *runner)
{
    struct kv_call *call = &runner->call;
    const char *refusal =
        call->error == KV_TOO_MANY_OPS
            ? "The caller's grants divide the trees into too many parts: read fewer trees"
        : call->error == KV_REPLICA && call->cause == REPLICA_TOO_MANY_KEYS
            ? "The tree is too large: in a transaction it has at most 65536 keys, or 16 MiB of keys"
            : NULL;

    if (refusal != NULL) {
        kv_call_answered(call);
        answer_text(request_take(runner->request), runner->loop, 413, refusal);
    } else if (call->error == KV_REFUSED) {
        txn_plan_refused(call);
        fail(runner);
    } else if (!consul_call_failed(runner)) {
        const struct txn_state *state = call->context;
        if (state->has_failed) {
            fail(runner);
        } else {
            succeed(runner);
        }
    }
}

void consul_txn_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct front_server_options *options = &loop->server->options;
    struct txn_state *state = h2o_mem_alloc_shared(&req->pool, sizeof(*state), state_disposed);
    struct body_error error = {0};
    struct query_read read;
    struct runner *runner;

    memset(state, 0, sizeof(*state));
    if (!query_read_options(req, loop, &read)) {
        return;
    }
    if (req->entity.len > options->max_body_bytes) {
        answer_text(req, loop, 413, "Request body too large");
    } else if (req->entity.len == 0) {
        answer_text(req, loop, 400, "Failed to parse body: EOF");
    } else if (!txn_ops_read(req->entity.base, req->entity.len, options->max_value_bytes,
                             &state->body, &error)) {
        answer_text(req, loop, error.status, error.message);
    } else if ((runner = consul_call_new(req, loop, &read, sizeof(*runner), done)) != NULL) {
        txn_plan_begin(&runner->call, state);
        runner_run(runner);
    }
}
