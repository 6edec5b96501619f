/* Executes a PUT or DELETE of one key. Each condition of the request becomes a guard: a comparison
 * that is checked when the write is applied, so that no other write can come between.
 *
 * A plain write is submitted at once. With ?lease= the caller's right on the lease is checked
 * first. A rollback (?from=N) first reads the key's current expiry, and then its value at revision
 * N: see put_continue().
 */
#include "api/native/change.h"

#include "api/native/call.h"
#include "api/native/keys.h"
#include "api/native/short_path.h"
#include "base/clock.h"
#include "core/kv/saved_result.h"
#include "document/json/text.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"
#include "front/rules/write_gate.h"
#include "runtime/expiry_time.h"

#include <string.h>
#include <time.h>

static void guard_add(struct change *change, struct kv_guard guard)
{
    change->write.guards[change->write.n_guards++] = guard;
}

/* Adds the guard for an If-Match (`must_match`) or If-None-Match header, if the request has it. A
 * compressing proxy makes ETags weak. By RFC 9110 a weak ETag never satisfies If-Match, so its
 * guard gets an impossible revision. */
static void condition_add(struct change *change, const struct write_condition *condition,
                          bool must_match)
{
    const struct http_etag *etag = &condition->etag;

    if (condition->is_given) {
        guard_add(change,
                  (struct kv_guard){change->key, KV_COMPARE_MOD,
                                    must_match != etag->is_any ? KV_EQUAL : KV_NOT_EQUAL,
                                    etag->is_weak && must_match ? UINT64_MAX : etag->revision});
    }
}

/* Checks the caller's rights for the write. If one is missing, sends an error response and returns
 * false. A caller that has only the right `write` may learn the key's revision, but no value and
 * nothing about other keys. So a rollback (?from=) also needs `read` on the key. A write that
 * requires a lock to be held (?locked=) also needs `read` or `lock` on the lock's key. */
static bool change_is_permitted(h2o_req_t *req, struct loop *loop, struct grants_scope key,
                                const struct write_query *query)
{
    return caller_may(req, loop, GRANTS_RIGHT_WRITE, key) &&
           (query->from == 0 || caller_may(req, loop, GRANTS_RIGHT_READ, key)) &&
           (query->locked.n == 0 ||
            caller_may(req, loop, GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK,
                       grants_scope_key(query->locked.bytes, query->locked.n)));
}

/* Returns an error message if a parameter would have no effect beside the others, or else NULL. */
static const char *query_fault(const struct write_query *query)
{
    if ((query->locked.n == 0) != (query->token == 0)) {
        return "locked and token need each other";
    }
    if (query->force && query->from == 0) {
        return "force needs from";
    }
    if (query->force && (query->ttl_ms != 0 || query->lease != 0)) {
        return "force brings a key back for ever: leave it out beside ttl or lease";
    }
    if (query->from != 0 && !query->keep && (query->given & CHANGE_GIVEN_FLAGS) != 0) {
        return "from restores the flags of that version: leave flags out, or add keep";
    }
    return NULL;
}

bool change_read(const struct write_request *write, struct change *ret_change)
{
    const struct write_query *query = &write->query;
    struct kv_bytes *key = &ret_change->key;

    if (!key_decode(write->req, write->loop, write->rest.base, write->rest.len, &key->at,
                    &key->n)) {
        return false;
    }
    const char *wrong = query_fault(query);
    if (wrong != NULL) {
        return endpoint_refuse(write->req, write->loop, 400, "invalid_query", "%s", wrong);
    }
    ret_change->query = *query;
    ret_change->write.origin = write->origin;
    ret_change->write.n_guards = 0;
    condition_add(ret_change, &write->match, true);
    condition_add(ret_change, &write->none_match, false);
    if (query->locked.n > 0) {
        guard_add(ret_change, (struct kv_guard){{query->locked.bytes, query->locked.n},
                                                KV_COMPARE_TOKEN,
                                                KV_EQUAL,
                                                query->token});
    }
    return change_is_permitted(write->req, write->loop, grants_scope_key(key->at, key->n), query);
}

uint64_t change_expires_ms(uint64_t ttl_ms)
{
    return ttl_ms != 0 ? clock_wall_ms() + ttl_ms : 0;
}

void change_refuse(h2o_req_t *req, struct loop *loop, bool is_lock_lost, uint64_t present)
{
    if (is_lock_lost) {
        respond_error(req, loop, 412, "lock_lost", "the lock is no longer the one of this token",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (present != 0) {
        value_answer_add_etag(req, present);
    }
    const char *text = present == 0 ? "the key does not exist"
                       : h2o_find_header(&req->headers, H2O_TOKEN_IF_MATCH, -1) != -1
                           ? preferences_mismatch_text(req)
                           : "the key exists: see the ETag";
    respond_error(req, loop, 412, "changed", text, RESPOND_OUTCOME_NOT_APPLIED);
}

void change_answer(h2o_req_t *req, struct loop *loop, uint64_t revision)
{
    char text[sizeof("{\"revision\":}\n") + JSON_NUMBER_BYTES];
    char *end = stpcpy(text, "{\"revision\":");

    end = json_number_write(end, revision);
    end = stpcpy(end, "}\n");
    respond_json(req, loop, 200, text, (size_t)(end - text));
}

bool change_failed(struct runner *runner, bool is_write)
{
    if (runner->call.recalled == 0) {
        return native_call_failed(runner, is_write);
    }
    change_answer(request_take(runner->request), runner->loop, runner->call.recalled);
    return true;
}

/* ---- Executing the write ---- */

static void op_complete(const struct write_query *query, struct kv_change *op)
{
    if (op->type == KV_CHANGE_DELETE) {
        return; /* Its route has other parameters, so the bits of query->given mean other things */
    }
    op->lease = query->lease;
    op->expires_ms = change_expires_ms(query->ttl_ms);
    /* A rollback names the flags of the earlier version. */
    op->names_flags =
        (query->given & CHANGE_GIVEN_FLAGS) != 0 || (query->from != 0 && !query->keep);
    if (query->keep) {
        /* The query parameter ?keep preserves those of the key's current flags, lease and expiry
         * that the request does not set. So discard any flags that a rollback has taken from the
         * earlier version. */
        op->flags = query->flags;
        op->keeps_flags = (query->given & CHANGE_GIVEN_FLAGS) == 0;
        op->keeps_lease = op->lease == 0;
        op->keeps_expiry = op->expires_ms == 0;
    }
}

/* Marks the operation as a dry run if the query asks for one. `operation` may be NULL. */
static void dry_run_mark(struct replica_operation *operation, const struct write_query *query)
{
    if (operation != NULL) {
        operation->is_dry = query->dry_run;
    }
}

/* The state of a PUT that must first check its lease, or read an earlier value of its key for a
 * rollback. It is allocated in the request's memory pool. */
struct put {
    struct runner runner;
    struct change change;
    struct kv_change op;
    enum { ASKED_LEASE, ASKED_PRESENT, ASKED_PAST } asked;
    struct {
        uint64_t expires_ms;
        bool exists, is_owned;
    } present;
    bool has_revival_guard; /* See revival_guard_add() */
    /* The detailed error (call->cause) if the version to restore was not in the history. */
    int lost_cause;
};

/* Sends the response to a finished write. If a guard has failed, its index decides which error is
 * sent. */
static void put_done(struct runner *runner)
{
    const struct put *put = container_of(runner, struct put, runner);
    const struct kv_call *call = &runner->call;
    struct loop *loop = runner->loop;
    const bool is_lock_lost =
        put->change.query.locked.n > 0 && call->written.guard == put->change.write.n_guards - 1;

    if (call->error != KV_REFUSED) {
        if (!native_call_failed(runner, true)) {
            change_answer(request_take(runner->request), loop, call->revision);
        }
    } else if (put->change.query.from != 0 &&
               kv_saved_result_is_given_up(call, &put->change.write)) {
        respond_error(request_take(runner->request), loop, 410, "compacted",
                      "the first request with this Idempotency-Key did not find the version: try "
                      "again with a new one",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (put->has_revival_guard && call->written.guard == 0) {
        respond_error(request_take(runner->request), loop, 409, "ended",
                      "the key had a lease, a lock or a TTL, and has ended: bring it back with ttl "
                      "or lease, or for ever with force",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        change_refuse(request_take(runner->request), loop, is_lock_lost, call->written.present);
    }
}

/* Returns the remaining TTL of a version. Returns 0 if the version has no TTL, has expired, or
 * belongs to a lease or a lock. */
static uint64_t left_ms_of(const struct kv_row *row)
{
    const uint64_t cluster_ms = expiry_time_at_most(UINT64_MAX),
                   end_ms = expiry_time_to_unix(row->expires_ms);
    const uint64_t now_ms = cluster_ms != UINT64_MAX ? cluster_ms : clock_wall_ms();

    return (row->claims.lease | row->claims.holder) == 0 && end_ms > now_ms ? end_ms - now_ms : 0;
}

/* Gives a rollback that must not revive an ended key its first guard. The guard always holds, unless
 * rollback_prepare() finds that the earlier version had an end. A saved refusal names its guard by
 * position, so the positions must follow from the request alone: a retry may not find that version. */
static void revival_guard_add(struct put *put)
{
    const struct write_query *query = &put->change.query;
    struct kv_write *write = &put->change.write;

    put->has_revival_guard =
        query->from != 0 && query->keep && !query->force && query->ttl_ms == 0 && query->lease == 0;
    if (put->has_revival_guard) {
        memmove(write->guards + 1, write->guards, write->n_guards++ * sizeof(*write->guards));
        write->guards[0] = (struct kv_guard){put->op.key, KV_COMPARE_MOD, KV_NOT_EQUAL, UINT64_MAX};
    }
}

/* Prepares put->op to restore the earlier version `former`. Unless the request has ?ttl= or
 * ?lease=, these rules decide when the key expires:
 *
 * - An existing key keeps its lease or lock.
 * - An existing key with a TTL expires no earlier than `former` would.
 * - An absent key gets the remaining TTL of `former`, unless the request has ?force.
 * - With ?keep an existing key's expiry stays as it is. An absent key whose lease, lock or TTL has
 *   ended is then not restored, unless the request has ?force.
 */
static void rollback_prepare(struct put *put, const struct kv_row *former)
{
    struct write_query *query = &put->change.query;
    const bool had_end = (former->expires_ms | former->claims.lease | former->claims.holder) != 0;
    const bool may_extend = !query->keep && !put->present.is_owned;

    if (query->ttl_ms == 0 && query->lease == 0 &&
        (!put->present.exists ? !query->force
                              : may_extend && put->present.expires_ms != 0 &&
                                    put->present.expires_ms < former->expires_ms)) {
        query->ttl_ms = left_ms_of(former);
    }
    const bool names_end = query->ttl_ms != 0 || query->lease != 0;

    put->op.value = former->value;
    put->op.flags = former->flags;
    put->op.keeps_lease = !names_end;
    put->op.keeps_expiry = !names_end && (former->expires_ms != 0 || !may_extend);
    if (put->has_revival_guard && had_end && !names_end) {
        put->change.write.guards[0].number = 0; /* The key must exist */
    }
}

static void earlier_result_fetched(struct runner *runner)
{
    const struct put *put = container_of(runner, struct put, runner);

    if (kv_saved_result_is_given_up(&runner->call, &put->change.write)) {
        runner->call.error = KV_COMPACTED;
        runner->call.cause = put->lost_cause;
    }
    put_done(runner);
}

/* Handles a rollback with an Idempotency-Key when the version to restore is no longer in the
 * history. The request may be a retry of a rollback that has succeeded or was refused, and then gets
 * that result. Otherwise it fails, and so do its retries. */
static void earlier_result_fetch(struct put *put)
{
    put->lost_cause = put->runner.call.cause;
    kv_saved_result_settle(&put->runner.call);
    put->runner.done = earlier_result_fetched;
    runner_run(&put->runner);
}

static enum kv_step present_found(struct kv_call *)
{
    return KV_STEP_DONE;
}

/* Reads the key's current expiry, lease and lock. The value is not read: it may be damaged, and a
 * rollback must still be able to replace it. */
static enum kv_step present_read(struct kv_call *call)
{
    const struct put *put = container_of(call, struct put, runner.call);

    kv_attempt(call, NULL);
    call->fetch = (struct fetch){.avoids_value = true};
    if (!span_make(&call->arena, put->op.key, (struct kv_bytes){0}, &call->fetch.span)) {
        return kv_fail_memory(call);
    }
    return fetch_key(call, present_found);
}

static enum kv_step present_begin(struct kv_call *call)
{
    return kv_fresh(call, present_read);
}

/* Starts the next step of a PUT after the previous step has finished. The steps are: check the
 * lease, read the current key, read the earlier version, and write. Only a rollback has the two
 * reads. */
static void put_continue(struct runner *runner)
{
    struct put *put = container_of(runner, struct put, runner);
    const struct tiers_record *record = runner->call.record;

    if (runner->call.error == KV_COMPACTED && runner->call.cause != REPLICA_HISTORY_FAILED &&
        runner->call.request_id.n > 0) {
        earlier_result_fetch(put);
        return;
    }
    if (change_failed(runner, runner->request->id_is_added)) {
        /* A step before the write has failed, and the response has been sent. The second argument
         * of change_failed() says whether to report the error as a failed write or as a failed
         * read. It is true only if a command with the request's Idempotency-Key was already
         * submitted, to fetch the result of an earlier attempt. */
        return;
    }
    if (put->change.query.from != 0 && put->asked != ASKED_PAST) {
        if (put->asked == ASKED_PRESENT && record != NULL) {
            const struct kv_row row = row_of_record(record);
            put->present.exists = true;
            put->present.expires_ms = row.expires_ms;
            put->present.is_owned = (row.claims.lease | row.claims.holder) != 0;
        }
        put->asked = put->asked == ASKED_LEASE ? ASKED_PRESENT : ASKED_PAST;
        runner->call.peeks = true;
        if (put->asked == ASKED_PAST) {
            kv_get(&runner->call, put->op.key, put->change.query.from);
        } else {
            runner->call.resume = present_begin;
        }
        runner_run(runner);
        return;
    }
    if (put->asked == ASKED_PAST && record == NULL) {
        respond_error(request_take(runner->request), runner->loop, 404, "not_found",
                      "the key did not exist at that revision: delete it to go back",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (put->asked == ASKED_PAST) {
        struct kv_row former = row_of_record(record);
        const size_t mark = write_gate_mark_bytes(runner->loop, put->op.key.at, put->op.key.n,
                                                  former.value.at, former.value.n);
        if (mark > 0) {
            former.value =
                (struct kv_bytes){(const char *)former.value.at + mark, former.value.n - mark};
        }
        rollback_prepare(put, &former);
    }
    op_complete(&put->change.query, &put->op);
    kv_write(&runner->call, &put->change.write, &put->op, 1);
    dry_run_mark(runner->call.operation, &put->change.query);
    runner->done = put_done;
    runner_run(runner);
}

void change_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                   struct kv_change op)
{
    const struct write_query *query = &change->query;
    const struct kv_write *write = &change->write;
    struct put *put;

    op.flags = query->flags;
    if (query->from == 0 && query->lease == 0) {
        op_complete(query, &op);
        struct replica_operation *operation = kv_write_operation(write, &op, 1);
        dry_run_mark(operation, query);
        short_path_write(req, loop, operation,
                         query->locked.n > 0 ? kv_write_first(&write->origin) + write->n_guards - 1
                                             : SHORT_PATH_NO_FENCE);
    } else if (query->from != 0 && req->entity.len > 0) {
        respond_error(req, loop, 400, "invalid_body",
                      "with `from` the value comes from the history: send no body",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if ((put = native_call_new(req, loop, NULL, RUNNER_OWNER_BYTES(put), put_continue)) !=
               NULL) {
        put->change = *change;
        put->op = op;
        revival_guard_add(put);
        kv_lease_permit(&put->runner.call,
                        (struct kv_lease_use){.lease = query->lease, .key = op.key});
        runner_run(&put->runner);
    }
}
