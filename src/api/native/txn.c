/* See txn.h. Runs on the loop's thread.
 *
 * The state machine compares metadata, and knows no `else`. A transaction that needs no more goes to it
 * as it is. Any other is worked out here first: read the keys, choose the branch, and send its changes
 * with a guard for everything that was read. If a key has changed meanwhile, nothing happens, and the
 * work begins again, ATTEMPTS_MAX times at most. */
#include "api/native/txn.h"

#include "api/native/change.h"
#include "api/native/keys.h"
#include "api/native/txn_command.h"
#include "api/native/txn_result.h"
#include "api/native/txn_rights.h"
#include "api/native/value_answer.h"
#include "base/metrics.h"
#include "http/respond.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ATTEMPTS_MAX     8
#define ANSWER_BYTES_MAX (32u << 20)

/* Lives in the request's pool. */
struct run {
    struct request *request;
    struct change change; /* Author and request id */
    struct txn_body body;
    bool rows;       /* See txn_rows_endpoint() */
    bool worked_out; /* Not sent as it is */
    unsigned attempts;

    enum txn_part branch;
    const struct tiers_record **conditions; /* Of the part `if`; NULL: no such key */
    const struct tiers_record **gets;       /* Of the operations of the branch */
    const struct txn_item *items;           /* Being read */
    const struct tiers_record **records;
    size_t n, next;
    bool reading, answered;

    struct txn_command command;
};

static void records_release(const struct tiers_record **records, size_t n)
{
    for (size_t i = 0; records != NULL && i < n; i++) {
        if (records[i] != NULL) {
            tiers_record_release(records[i]);
            records[i] = NULL;
        }
    }
}

static void run_forget(struct run *run)
{
    records_release(run->conditions, run->body.parts[TXN_IF].n);
    records_release(run->gets, run->body.parts[run->branch].n);
}

static void run_disposed(void *pointer)
{
    struct run *run = pointer;

    run_forget(run);
    free(run->conditions);
    free(run->gets);
    free(run->command.ops);
    txn_body_free(&run->body);
}

static void out_of_memory(struct run *run)
{
    respond_replica_error(run->request, REPLICA_NO_MEMORY, true);
}

static void replied(struct request *request, const struct replica_operation *operation);

static void command_submit(struct run *run)
{
    struct txn_command *command = &run->command;

    txn_command_changes(command, &run->request->req->pool, &run->body.parts[run->branch]);
    request_submit(run->request, replica_command_new(COMMAND_TXN, command->ops, command->n),
                   replied);
}

/* False: the request was answered. */
static bool command_begin(struct run *run)
{
    if (txn_command_begin(&run->command, &run->change, run->body.parts[TXN_IF].n,
                          run->body.parts[run->branch].n)) {
        return true;
    }
    out_of_memory(run);
    return false;
}

/* ---- Working it out ---- */

static bool condition_holds(const struct txn_item *item, const struct tiers_record *record)
{
    static const struct tiers_meta absent;
    const struct tiers_meta *meta = record != NULL ? tiers_record_meta(record) : &absent;
    const struct tiers_claims *claims = record != NULL ? tiers_record_claims(record) : NULL;
    bool holds = false;

    switch (item->kind) {
    case TXN_REVISION:
        holds = meta->mod_revision == item->number;
        break;
    case TXN_CREATED:
        holds = meta->create_revision == item->number;
        break;
    case TXN_VERSION:
        holds = meta->version == item->number;
        break;
    case TXN_LEASE:
        holds = (claims != NULL ? claims->lease : 0) == item->number;
        break;
    case TXN_EXISTS:
        holds = (record != NULL) == (item->number != 0);
        break;
    default:
        holds = record != NULL && record->value_len == item->value_len &&
                memcmp(tiers_record_value(record), item->value, item->value_len) == 0;
    }
    return holds != item->is_not;
}

static void gets_read(struct run *run);

static void conditions_known(struct run *run)
{
    const struct txn_item *items = run->body.parts[TXN_IF].items;

    run->branch = TXN_THEN;
    for (size_t i = 0; i < run->body.parts[TXN_IF].n; i++) {
        if (!condition_holds(&items[i], run->conditions[i])) {
            run->branch = TXN_ELSE;
        }
    }
    gets_read(run);
}

static void gets_known(struct run *run)
{
    size_t bytes = 0;

    if (!txn_rights_permit(run->request, &run->body)) {
        return; /* The reads may have taken until after a change of rights */
    }
    for (size_t i = 0; i < run->n; i++) {
        bytes += run->gets[i] != NULL ? run->gets[i]->value_len : 0;
    }
    if (bytes > ANSWER_BYTES_MAX) {
        struct loop *loop = run->request->loop;
        respond_error(request_take(run->request), loop, 413, "too_large",
                      "the values that were asked for have more than 32 MiB", OUTCOME_NOT_APPLIED);
        return;
    }
    if (!command_begin(run)) {
        return;
    }
    for (size_t i = 0; i < run->body.parts[TXN_IF].n; i++) {
        txn_command_seen(&run->command, &run->body.parts[TXN_IF].items[i], run->conditions[i]);
    }
    for (size_t i = 0; i < run->n; i++) {
        if (run->items[i].kind == TXN_GET) {
            txn_command_seen(&run->command, &run->items[i], run->gets[i]);
        }
    }
    if (txn_command_unite(&run->command)) {
        command_submit(run);
        return;
    }
    struct loop *loop = run->request->loop;
    respond_error(request_take(run->request), loop, 413, "too_many_operations",
                  "the conditions and gets of a transaction name at most 4096 different keys",
                  OUTCOME_NOT_APPLIED);
}

/* ---- Reading ---- */

static void reads_continue(struct run *run);

static void read_replied(struct request *request, int status, const struct tiers_record *record)
{
    struct run *run = request->own;

    if (status != 0 && status != TIERS_NOT_FOUND) {
        struct loop *loop = request->loop;
        run->n = run->next; /* Nothing more is read */
        value_answer_error(request_take(request), loop, status);
        return;
    }
    run->records[run->next++] = status == 0 ? record : NULL;
    run->answered = true;
    if (!run->reading) {
        reads_continue(run);
    }
}

/* Reads one key after the other. Most reads are answered at once, and must not call each other. */
static void reads_continue(struct run *run)
{
    struct request *request = run->request;

    run->reading = true;
    while (run->next < run->n) {
        const struct txn_item *item = &run->items[run->next];
        if (item->kind > TXN_VALUE && item->kind != TXN_GET) {
            run->next++;
            continue;
        }
        request->key = item->key;
        request->key_len = item->key_len;
        run->answered = false;
        request_read(request);
        if (!run->answered) { /* Later, or the request was answered */
            run->reading = false;
            return;
        }
    }
    run->reading = false;
    if (run->items == run->body.parts[TXN_IF].items && run->records == run->conditions) {
        conditions_known(run);
    } else {
        gets_known(run);
    }
}

/* False: the request was answered. */
static bool reads_begin(struct run *run, enum txn_part part, const struct tiers_record ***records)
{
    free(*records);
    run->items = run->body.parts[part].items;
    run->n = run->body.parts[part].n;
    run->next = 0;
    run->records = *records = calloc(run->n + 1, sizeof(**records));
    if (*records == NULL) {
        run->n = 0;
        out_of_memory(run);
        return false;
    }
    return true;
}

static void gets_read(struct run *run)
{
    if (reads_begin(run, run->branch, &run->gets)) {
        reads_continue(run);
    }
}

static void work_out(struct run *run)
{
    run_forget(run);
    run->attempts++;
    run->request->read_replied = read_replied;
    if (reads_begin(run, TXN_IF, &run->conditions)) {
        reads_continue(run);
    }
}

/* ---- The answer ---- */

static void answer(struct run *run, const struct replica_operation *operation, bool succeeded)
{
    struct loop *loop = run->request->loop;
    h2o_req_t *req = request_take(run->request);
    struct text text = {0};
    char head[96];

    int n = snprintf(head, sizeof(head), "{\"revision\":%" PRIu64, operation->revision);
    text_add(&text, head, (size_t)n);
    if (!run->rows) {
        n = snprintf(head, sizeof(head), ",\"succeeded\":%s,\"results\":[",
                     succeeded ? "true" : "false");
        text_add(&text, head, (size_t)n);
        if (operation->status == 0) {
            const struct txn_result result = {.items = &run->body.parts[run->branch],
                                              .gets = run->gets,
                                              .ops = run->command.ops,
                                              .first = run->command.first,
                                              .counts = operation->counts,
                                              .revision = operation->revision};
            txn_result_write(&text, &result);
        }
        text_add(&text, "]", 1);
    }
    text_add(&text, "}\n", 2);
    if (text.failed) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", OUTCOME_UNKNOWN);
    } else if (value_answer_admit(req, loop, text.n)) {
        respond_json(req, loop, 200, text.bytes, text.n);
    }
    free(text.bytes);
}

static void replied(struct request *request, const struct replica_operation *operation)
{
    struct run *run = request->own;

    metrics_observe(METRIC_WRITE_LATENCY, request->loop->replies_us - request->began_us);
    if (operation->status == 0) {
        answer(run, operation, run->branch == TXN_THEN);
    } else if (operation->status != REPLICA_REFUSED) {
        respond_replica_error(request, operation->status, true);
    } else if (!run->worked_out) {
        answer(run, operation, false);
    } else if (run->attempts < ATTEMPTS_MAX) {
        work_out(run);
    } else {
        struct loop *loop = request->loop;
        respond_unavailable(request_take(request), loop, "busy",
                            "the keys of the transaction change too often", OUTCOME_NOT_APPLIED);
    }
}

/* ---- The request ---- */

/* Whether the state machine can carry it out as it is. */
static bool goes_as_it_is(const struct txn_body *body, bool *ret_has_token)
{
    bool as_it_is = body->parts[TXN_ELSE].n == 0;

    *ret_has_token = false;
    for (size_t i = 0; i < body->parts[TXN_IF].n; i++) {
        as_it_is = as_it_is && body->parts[TXN_IF].items[i].kind != TXN_VALUE;
        *ret_has_token = *ret_has_token || body->parts[TXN_IF].items[i].kind == TXN_TOKEN;
    }
    for (size_t i = 0; i < body->parts[TXN_THEN].n; i++) {
        as_it_is = as_it_is && body->parts[TXN_THEN].items[i].kind != TXN_GET;
    }
    return as_it_is;
}

static void run_begin(struct request *request)
{
    struct run *run = request->own;
    bool has_token;

    run->branch = TXN_THEN;
    if (goes_as_it_is(&run->body, &has_token)) {
        if (command_begin(run)) {
            for (size_t i = 0; i < run->body.parts[TXN_IF].n; i++) {
                txn_command_condition(&run->command, &run->body.parts[TXN_IF].items[i]);
            }
            command_submit(run);
        }
        return;
    }
    const char *refusal =
        has_token ? "a condition on a lock's token goes with neither `else`, `get` nor `value`"
        : run->change.n > 0 && run->change.ops[0].type == COMMAND_OP_REQUEST
            ? "idempotency-key goes with neither `else`, `get` nor `value`"
            : NULL;
    if (refusal != NULL) {
        struct loop *loop = run->request->loop;
        respond_error(request_take(run->request), loop, 400, "invalid_body", refusal,
                      OUTCOME_NOT_APPLIED);
        return;
    }
    run->worked_out = true;
    work_out(run);
}

/* Reads the body and begins. */
static void run_new(h2o_req_t *req, struct loop *loop, bool rows)
{
    struct run *run = h2o_mem_alloc_shared(&req->pool, sizeof(*run), run_disposed);
    struct body_error error = {0};
    struct request *request;

    memset(run, 0, sizeof(*run));
    run->rows = rows;
    if (!change_read_fields(req, loop, &run->change)) {
        return;
    }
    if (!(rows ? txn_body_read_rows : txn_body_read)(req->entity.base, req->entity.len,
                                                     loop->server->options.max_value_bytes,
                                                     &run->body, &error)) {
        respond_error(req, loop, error.status, error.code, error.message, OUTCOME_NOT_APPLIED);
        return;
    }
    request = request_new(req, loop);
    if (request != NULL && txn_rights_permit(request, &run->body)) {
        request->own = run;
        run->request = request;
        txn_rights_check_leases(request, &run->body, run_begin);
    }
}

void txn_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (write_is_taken(req, loop)) {
        run_new(req, loop, false);
    }
}

void txn_rows_endpoint(h2o_req_t *req, struct loop *loop)
{
    run_new(req, loop, true);
}
