/* Serves /rollouts with kv_txn(). Both requests read the plans whatever the caller's rights are,
 * and then check those rights on the keys that a plan changes. Runs on the loop's thread. */
#include "api/native/rollouts.h"

#include "api/native/call.h"
#include "api/native/change.h"
#include "api/native/lease.h"
#include "api/native/list_query.h"
#include "base/base64.h"
#include "document/json/writer.h"
#include "document/schema/marker.h"
#include "front/http/respond.h"

#include <ctype.h>
#include <jansson.h>

/* The most keys below DOCUMENT_STAGE that may be plans. With more, the list fails. */
#define PLANS_MAX 4000

/* The state of one request. It is allocated in the request's memory pool. */
struct rollouts {
    struct runner runner;
    /* The keys to read: all of DOCUMENT_STAGE, or those of the rollout to abort. */
    struct kv_bytes staged;
    const struct kv_read *keys;
    struct kv_rows plans;
    uint64_t lease; /* The lease of the rollout to abort */
    bool is_found;
};

/* Rights depend on the plans, so the decision checks them. */
static enum kv_error permit_all(struct kv_call *)
{
    return KV_OK;
}

/* Requests the names of the keys with the prefix `staged`. Returns false if out of memory. */
static bool keys_read(struct kv_call *call, struct rollouts *rollouts)
{
    struct kv_read need = {.keep = SIZE_MAX};

    if (!span_of_prefix(&call->work, rollouts->staged, &need.span)) {
        return false;
    }
    rollouts->keys = kv_txn_read(call, &need);
    return rollouts->keys != NULL;
}

/* Requests one key with its value. Returns NULL if out of memory. */
static const struct kv_read *plan_read(struct kv_call *call, struct kv_bytes key)
{
    struct kv_read need = {.keep = 1, .values = true};

    if (!span_make(&call->work, key, (struct kv_bytes){0}, &need.span)) {
        return NULL;
    }
    return kv_txn_read(call, &need);
}

static json_t *plan_parse(const struct kv_row *row)
{
    return json_loadb(row->value.at, row->value.n, JSON_ALLOW_NUL, NULL);
}

static struct kv_bytes prefix_of(const struct kv_row *plan)
{
    return (struct kv_bytes){plan->key.at + DOCUMENT_STAGE_BYTES,
                             plan->key.n - DOCUMENT_STAGE_BYTES};
}

/* The key that one entry of a plan's "changes" names. */
struct changed_key {
    char bytes[BASE64_BYTES(TIERS_LONG_KEY_BYTES_MAX) + TIERS_LONG_KEY_BYTES_MAX];
    size_t n;
};

/* Returns false if the entry names no valid key. */
static bool changed_key_read(struct kv_bytes prefix, const json_t *change, struct changed_key *key)
{
    const json_t *coded = json_object_get(change, "name_base64");
    const json_t *name = coded != NULL ? coded : json_object_get(change, "name");
    size_t n = json_string_length(name);

    if (!json_is_string(name) || prefix.n + n > sizeof(key->bytes)) {
        return false;
    }
    memcpy(mempcpy(key->bytes, prefix.at, prefix.n), json_string_value(name), n);
    if (coded != NULL && !base64_decode_in_place(key->bytes + prefix.n, n, &n)) {
        return false;
    }
    key->n = prefix.n + n;
    return key->n <= TIERS_LONG_KEY_BYTES_MAX;
}

/* Whether the caller has one of `rights` on any key that the plan changes. */
static bool has_right_on_a_change(struct kv_call *call, unsigned rights, struct kv_bytes prefix,
                                  const json_t *plan)
{
    const json_t *changes = json_object_get(plan, "changes");
    struct changed_key key;

    for (size_t i = 0; i < json_array_size(changes); i++) {
        if (changed_key_read(prefix, json_array_get(changes, i), &key) &&
            kv_has(call, rights, grants_scope_key(key.bytes, key.n))) {
            return true;
        }
    }
    return false;
}

/* ---- Outlines ---- */

static bool may_be_plan(const struct kv_row *row)
{
    return row->claims.lease != 0 && row->key.n > DOCUMENT_STAGE_BYTES &&
           ispunct((unsigned char)row->key.at[row->key.n - 1]);
}

static enum kv_error list_decide(struct kv_call *call)
{
    struct rollouts *rollouts = call->context;

    if (!keys_read(call, rollouts)) {
        return KV_NO_ROOM;
    }
    rollouts->plans = (struct kv_rows){0};
    call->txn.is_undecided = !rollouts->keys->is_known;
    for (size_t i = 0; rollouts->keys->is_known && i < rollouts->keys->rows.n; i++) {
        const struct kv_row *row = &rollouts->keys->rows.rows[i];
        if (!may_be_plan(row)) {
            continue;
        }
        if (call->txn.n_reads == call->txn.options.reads_max) {
            return KV_ANSWER_TOO_LARGE;
        }
        const struct kv_read *plan = plan_read(call, row->key);
        if (plan == NULL ||
            (plan->is_known && !kv_rows_add(&call->work, &rollouts->plans, kv_read_row(plan)))) {
            return KV_NO_ROOM;
        }
    }
    return KV_OK;
}

static enum kv_error list_command(struct kv_call *)
{
    return KV_OK;
}

/* Writes the changes that the caller may know by name. Returns whether the plan has further changes
 * of keys that the caller may read or write. */
static bool changes_write(struct kv_call *call, struct text *text, struct kv_bytes prefix,
                          const json_t *changes)
{
    struct changed_key key;
    bool has_unnamed = false;

    json_array_begin(text, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        if (!changed_key_read(prefix, change, &key)) {
            continue;
        }
        const struct grants_scope scope = grants_scope_key(key.bytes, key.n);
        const json_int_t base = json_integer_value(json_object_get(change, "base"));
        if (base == 0 || !kv_has(call, GRANTS_RIGHT_READ, scope)) {
            has_unnamed |= kv_has(call, GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, scope);
            continue;
        }
        json_object_begin(text, NULL);
        json_put_bytes(text, "name", key.bytes + prefix.n, key.n - prefix.n);
        json_put_u64(text, "base", (uint64_t)base);
        json_object_end(text);
    }
    json_array_end(text);
    return has_unnamed;
}

static void string_copy(struct text *text, const json_t *plan, const char *name)
{
    const char *string = json_string_value(json_object_get(plan, name));

    if (string != NULL) {
        json_put_string(text, name, string);
    }
}

static void outline_write(struct kv_call *call, struct text *text, const struct kv_row *row,
                          const json_t *plan)
{
    const struct kv_bytes prefix = prefix_of(row);

    json_object_begin(text, NULL);
    json_put_bytes(text, "prefix", prefix.at, prefix.n);
    lease_id_write(text, "lease", row->claims.lease);
    json_put_u64(text, "created", row->create_revision);
    json_put_u64(text, "began_ms", (uint64_t)json_integer_value(json_object_get(plan, "began_ms")));
    string_copy(text, plan, "id");
    if (changes_write(call, text, prefix, json_object_get(plan, "changes"))) {
        json_put_bool(text, "unnamed", true);
        string_copy(text, plan, "into");
    }
    json_object_end(text);
}

static void list_done(struct runner *runner)
{
    const struct kv_rows *plans = &container_of(runner, struct rollouts, runner)->plans;
    struct kv_call *call = &runner->call;
    struct text text = {0};

    if (native_call_failed(runner, false)) {
        return;
    }
    json_array_begin(&text, "rollouts");
    for (size_t i = 0; i < plans->n; i++) {
        const struct kv_row *row = &plans->rows[i];
        json_t *plan = plan_parse(row);
        if (has_right_on_a_change(call, GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, prefix_of(row),
                                  plan)) {
            outline_write(call, &text, row, plan);
        }
        json_decref(plan);
    }
    json_array_end(&text);
    native_call_answer(runner, h2o_iovec_init("{", 1), kv_call_blob(call, &text),
                       h2o_iovec_init("}\n", 2));
}

void rollouts_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter known[] = {LIST_LEVEL};
    static const struct parameter_list parameters = {"level", known, 1};
    static const struct kv_plan plan = {
        .permit = permit_all, .decide = list_decide, .command = list_command};
    struct list_query query;

    if (!list_query_read(&parameters, req, loop, &query, NULL)) {
        return;
    }
    struct rollouts *rollouts =
        native_call_new(req, loop, &query.usual, RUNNER_OWNER_BYTES(rollouts), list_done);
    if (rollouts == NULL) {
        return;
    }
    rollouts->staged = (struct kv_bytes){DOCUMENT_STAGE, DOCUMENT_STAGE_BYTES};
    rollouts->runner.call.context = rollouts;
    rollouts->runner.call.peeks = true;
    kv_txn(&rollouts->runner.call, &plan,
           &(struct kv_txn_options){.reads_max = 1 + PLANS_MAX, .is_read_only = true});
    runner_run(&rollouts->runner);
}

/* ---- Aborting ---- */

static enum kv_error abort_decide(struct kv_call *call)
{
    struct rollouts *rollouts = call->context;
    const struct kv_read *read = plan_read(call, rollouts->staged);

    if (read == NULL || !keys_read(call, rollouts)) {
        return KV_NO_ROOM;
    }
    if (!read->is_known) {
        call->txn.is_undecided = true;
        return KV_OK;
    }
    const struct kv_row row = kv_read_row(read);
    rollouts->is_found = row.claims.lease == rollouts->lease;
    if (!rollouts->is_found) {
        return KV_OK;
    }
    json_t *plan = plan_parse(&row);
    const bool may_abort = has_right_on_a_change(call, GRANTS_RIGHT_WRITE, prefix_of(&row), plan);
    json_decref(plan);
    if (!may_abort &&
        !kv_permit(call, GRANTS_RIGHT_WRITE, grants_scope_key(row.key.at, row.key.n))) {
        return call->error;
    }
    call->txn.writes = true;
    return KV_OK;
}

/* Deletes the plan and the candidates. Their lease, which is then empty, ends by itself. */
static enum kv_error abort_command(struct kv_call *call)
{
    const struct rollouts *rollouts = call->context;
    const struct kv_rows *keys = &rollouts->keys->rows;

    kv_txn_guard(call,
                 &(struct kv_guard){rollouts->staged, KV_COMPARE_LEASE,
                                    rollouts->is_found ? KV_EQUAL : KV_NOT_EQUAL, rollouts->lease});
    if (!rollouts->is_found) {
        return KV_OK;
    }
    kv_txn_change(call, &(struct kv_change){.type = KV_CHANGE_DELETE, .key = rollouts->staged});
    for (size_t i = 0; i < keys->n; i++) {
        const struct kv_row *row = &keys->rows[i];
        if (row->claims.lease != rollouts->lease || row->key.n == rollouts->staged.n) {
            continue;
        }
        if (call->txn.n_changes + 1 == COMMAND_OPS_MAX) {
            return KV_TOO_MANY_OPS;
        }
        kv_txn_change(call, &(struct kv_change){.type = KV_CHANGE_DELETE, .key = row->key});
    }
    return KV_OK;
}

static void abort_done(struct runner *runner)
{
    if (native_call_failed(runner, true)) {
        return;
    }
    kv_call_answered(&runner->call);
    h2o_req_t *req = request_take(runner->request);
    if (container_of(runner, struct rollouts, runner)->is_found) {
        change_answer(req, runner->loop, runner->call.revision);
    } else {
        respond_error(req, runner->loop, 412, "changed", "this rollout does not run",
                      RESPOND_OUTCOME_NOT_APPLIED);
    }
}

void rollouts_abort_endpoint(const struct write_request *write)
{
    static const struct kv_plan plan = {
        .permit = permit_all, .decide = abort_decide, .command = abort_command};
    const struct parameter_text prefix = write->query.prefix;
    const size_t n = DOCUMENT_STAGE_BYTES + prefix.n;

    if (prefix.n == 0 || n > TIERS_LONG_KEY_BYTES_MAX || write->query.lease == 0) {
        respond_error(write->req, write->loop, 400, "invalid_query",
                      "give the prefix and the lease that GET /rollouts shows",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    struct rollouts *rollouts =
        native_call_new(write->req, write->loop, NULL, RUNNER_OWNER_BYTES(rollouts), abort_done);
    if (rollouts == NULL) {
        return;
    }
    char *key = h2o_mem_alloc_pool(&write->req->pool, n);
    memcpy(mempcpy(key, DOCUMENT_STAGE, DOCUMENT_STAGE_BYTES), prefix.bytes, prefix.n);
    rollouts->staged = (struct kv_bytes){key, n};
    rollouts->lease = write->query.lease;
    rollouts->runner.call.context = rollouts;
    kv_txn(&rollouts->runner.call, &plan,
           &(struct kv_txn_options){
               .origin = write->origin, .reads_max = 2, .ops_max = COMMAND_OPS_MAX});
    runner_run(&rollouts->runner);
}
