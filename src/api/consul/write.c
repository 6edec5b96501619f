/* Consul's PUT and DELETE /v1/kv/KEY. A PUT runs as a transaction, whose plan (core/kv/txn.h) is in
 * this file.
 *
 * In Consul, a PUT that changes nothing gets no new index, and wakes no blocking query. So the
 * current value is read first. If it differs, the write carries a guard: a condition that the key
 * is still as it was read. After ATTEMPTS_GUARDED conflicts the write goes without the guard. A
 * damaged value counts as different.
 *
 * A caller that may not read the key always writes. Otherwise the index would reveal whether it has
 * guessed the value.
 *
 * The state machine checks ?cas and locks when it applies the write, so their results are final.
 *
 * A plan is the set of callbacks permit(), decide(), command() and answer(). A call (struct
 * kv_call) is one operation of the key-value core. A runner executes a call for a request, and then
 * invokes a callback.
 */
#include "api/consul/answer.h"
#include "api/consul/call.h"
#include "api/consul/entry.h"
#include "api/consul/kv.h"
#include "api/consul/session_id.h"
#include "core/watch/ranges.h"
#include "front/http/caller.h"
#include "front/http/h2o/guard_body.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ATTEMPTS_GUARDED 8

/* The state of a PUT. Allocated in the request's pool. */
struct put {
    struct runner runner;
    struct kv_change change;
    struct kv_span span;
    struct kv_lease_use use;
    bool has_cas;
    uint64_t cas;
    h2o_iovec_t session;

    /* decide() sets these fields again in each attempt. */
    /* The read of the key's current value; NULL if this attempt does not read the key. */
    struct kv_read *read;
    bool is_equal;   /* The PUT would change nothing */
    bool only_locks; /* The caller may lock the key, but not write it */
};

/* ---- The plan of a PUT ---- */

/* Checks the caller's rights. ?cas also needs GRANTS_RIGHT_READ, because its result reveals
 * something about the key. */
static enum kv_error permit(struct kv_call *call)
{
    const struct put *put = container_of(call, struct put, runner.call);

    if (!kv_permit_span(call,
                        put->change.type == KV_CHANGE_PUT ? GRANTS_RIGHT_WRITE : GRANTS_RIGHT_LOCK,
                        &put->span)) {
        return call->error;
    }
    if (put->has_cas && !kv_permit_span(call, GRANTS_RIGHT_READ, &put->span)) {
        return call->error;
    }
    return KV_OK;
}

/* Whether a caller without GRANTS_RIGHT_WRITE tries to lock a key that holds plain data: the key
 * exists, and has never been locked. That is denied, because locking overwrites the value. */
static bool lock_overwrites_data(const struct put *put)
{
    const struct kv_row row = put->only_locks ? kv_read_row(put->read) : (struct kv_row){0};

    return entry_is_data(&row);
}

static struct kv_read *key_ask(struct kv_call *call, bool values)
{
    const struct put *put = container_of(call, struct put, runner.call);

    return kv_txn_read(call, &(struct kv_read){.span = put->span,
                                               .keep = 1,
                                               .values = values,
                                               .is_written = true,
                                               .tolerates_damage = !put->only_locks});
}

/* Whether the key's metadata allows that the PUT changes nothing. Only then is its value needed. */
static bool may_be_equal(const struct put *put)
{
    const struct kv_change *change = &put->change;
    const struct kv_row row = kv_read_row(put->read);

    return row.mod_revision != 0 && row.flags == write_flags_after(change, row.flags) &&
           row.value_bytes == change->value.n && (!put->has_cas || put->cas == row.mod_revision) &&
           (change->type != KV_CHANGE_LOCK || row.claims.holder == change->lease);
}

/* Reads the key if necessary, and decides whether the PUT needs a write. */
static enum kv_error decide(struct kv_call *call)
{
    struct put *put = container_of(call, struct put, runner.call);
    struct kv_txn *txn = &call->txn;
    const struct kv_change *change = &put->change;
    const bool locks = change->type == KV_CHANGE_LOCK;

    put->read = NULL;
    put->is_equal = false;
    put->only_locks = locks && !kv_has(call, GRANTS_RIGHT_WRITE, span_scope(&put->span));
    if (locks || (change->type == KV_CHANGE_PUT && call->conflicts < ATTEMPTS_GUARDED &&
                  kv_has(call, GRANTS_RIGHT_READ, span_scope(&put->span)))) {
        put->read = key_ask(call, !put->has_cas && !locks);
        if (put->read != NULL && put->read->is_known && may_be_equal(put)) {
            put->read = key_ask(call, true);
        }
        if (put->read == NULL) {
            return KV_NO_ROOM;
        }
        txn->is_undecided = !put->read->is_known;
        if (txn->is_undecided) {
            return KV_OK;
        }
        const struct kv_row row = kv_read_row(put->read);
        put->is_equal = may_be_equal(put) && kv_bytes_compare(row.value, change->value) == 0 &&
                        (!locks || call->conflicts == 0);
    }
    /* ?acquire needs a Raft command even if the session already holds the lock and the value is
     * unchanged, because only the state machine knows whether the session is still alive. That
     * command has only guards, so it wakes no blocking query. */
    txn->writes = !lock_overwrites_data(put) && (locks || !put->is_equal);
    txn->is_final = put->has_cas;
    return KV_OK;
}

static enum kv_error command(struct kv_call *call)
{
    const struct put *put = container_of(call, struct put, runner.call);
    struct kv_change change = put->change;

    if (put->has_cas) {
        kv_txn_guard(call, &(struct kv_guard){change.key, KV_COMPARE_MOD, KV_EQUAL, put->cas});
    } else if (put->read != NULL && !put->read->is_unreadable &&
               (change.type == KV_CHANGE_PUT || put->is_equal || put->only_locks)) {
        kv_txn_guard_read(call, put->read);
    }
    if (put->is_equal) {
        kv_txn_guard(call,
                     &(struct kv_guard){change.key, KV_COMPARE_HOLDER, KV_EQUAL, change.lease});
    } else {
        change.keeps_lease = change.type == KV_CHANGE_PUT;
        (void)kv_txn_change(call, &change);
    }
    return KV_OK;
}

static enum kv_error answer(struct kv_call *call)
{
    const struct put *put = container_of(call, struct put, runner.call);

    if (!lock_overwrites_data(put)) {
        return KV_OK;
    }
    if (!kv_permit_span(call, GRANTS_RIGHT_WRITE, &put->span)) {
        return call->error;
    }
    return KV_DENIED;
}

/* ---- The response to a PUT ---- */

static void session_refuse(struct runner *runner)
{
    answer_refuse(request_take(runner->request), runner->loop, 500, "invalid session \"%.64s\"",
                  container_of(runner, struct put, runner)->session.base);
}

/* Responds to an acquire that failed because the key is locked or in its lock delay. If the session
 * has also ended, reports that instead of false, so that the client creates a new session. The lock
 * delay is the time after a holder's session has ended in which nobody may lock the key. */
static void session_found(struct runner *runner)
{
    if (runner->call.error == KV_OK && !runner->call.lease.exists) {
        session_refuse(runner);
    } else {
        answer_bool(runner, false);
    }
}

static void put_done(struct runner *runner)
{
    const struct put *put = container_of(runner, struct put, runner);
    struct kv_call *call = &runner->call;

    if (call->error != KV_REFUSED) {
        if (!consul_call_failed(runner)) {
            answer_bool(runner, true);
        }
    } else if (put->change.type != KV_CHANGE_LOCK) {
        answer_bool(runner, false);
    } else if (call->cause == REPLICA_NO_LEASE) {
        session_refuse(runner);
    } else {
        /* The state machine has refused the lock. Check whether the session still exists. A local
         * read is current enough, because this node has already applied the log entry that asked
         * for the lock. */
        call->error = KV_OK;
        call->freshness = (struct kv_freshness){.level = KV_STALE};
        runner->done = session_found;
        kv_lease_find(call, put->change.lease);
        runner_run(runner);
    }
}

/* ---- Validating and starting PUT and DELETE requests ---- */

/* Checks that the query has at most one of the parameters in `names`. Otherwise sends 400, and
 * returns false. The message quotes only these parameters, because the rest of the query may
 * contain a token. */
static bool conditions_agree(h2o_req_t *req, struct loop *loop, const char *const names[3])
{
    size_t n = 0;
    char text[256] = "Conflicting flags:";

    for (size_t i = 0; i < 3 && names[i] != NULL; i++) {
        const h2o_iovec_t value = query_value(req, names[i]);
        if (value.base != NULL) {
            const size_t used = strlen(text);
            snprintf(text + used, sizeof(text) - used, "%c%s%s%.64s", n++ == 0 ? ' ' : '&',
                     names[i], value.len > 0 ? "=" : "", value.base);
        }
    }
    if (n > 1) {
        answer_text(req, loop, 400, text);
    }
    return n <= 1;
}

/* Checks that the caller has `right` on the scope. ?cas also needs GRANTS_RIGHT_READ, because its
 * result reveals something about the key. Returns false if it has sent an error response. */
static bool write_may(h2o_req_t *req, struct loop *loop, unsigned right, struct grants_scope scope)
{
    return caller_may(req, loop, right, scope) &&
           (!query_has(req, "cas") || caller_may(req, loop, GRANTS_RIGHT_READ, scope));
}

static bool value_fits(h2o_req_t *req, struct loop *loop)
{
    uint64_t bytes_max = loop->server->options.max_value_bytes;

    if (req->entity.len <= bytes_max) {
        return true;
    }
    return answer_refuse(req, loop, 413,
                         "Request body(%s%zu bytes) too large, max size: %" PRIu64 " bytes.",
                         guard_body_at_least(req), req->entity.len, bytes_max);
}

void consul_kv_put(h2o_req_t *req, struct loop *loop, h2o_iovec_t key)
{
    static const char *const conditions[] = {"cas", "acquire", "release"};
    static const struct kv_plan plan = {permit, decide, command, answer};
    const bool acquires = query_has(req, "acquire"), releases = query_has(req, "release");
    struct kv_change change = {.type = acquires   ? KV_CHANGE_LOCK
                                       : releases ? KV_CHANGE_UNLOCK
                                                  : KV_CHANGE_PUT,
                               .key = {key.base, key.len},
                               .value = {req->entity.base, req->entity.len}};
    uint64_t cas = 0;
    struct put *put;

    if (!write_may(req, loop, acquires || releases ? GRANTS_RIGHT_LOCK : GRANTS_RIGHT_WRITE,
                   grants_scope_key(key.base, key.len)) ||
        !query_check(req, loop) || !conditions_agree(req, loop, conditions) ||
        !query_number(req, loop, "flags", &change.flags) || !query_number(req, loop, "cas", &cas) ||
        !value_fits(req, loop) ||
        (put = consul_call_new(req, loop, NULL, RUNNER_OWNER_BYTES(put), put_done)) == NULL) {
        return;
    }
    struct kv_call *call = &put->runner.call;
    put->session = query_value(req, acquires ? "acquire" : "release");
    change.lease = put->session.len > 0 ? session_id_read(put->session.base, put->session.len) : 0;
    change.names_flags = query_has(req, "flags");
    put->change = change;
    put->has_cas = query_has(req, "cas");
    put->cas = cas;
    call->gives_way = !acquires;
    put->use = (struct kv_lease_use){.lease = change.lease, .key = change.key};
    if (change.lease == 0 && acquires) {
        session_refuse(&put->runner);
    } else if (change.lease == 0 && releases) {
        answer_bool(&put->runner, false);
    } else {
        kv_txn(call, &plan,
               &(struct kv_txn_options){
                   .reads_max = 1, .ops_max = 2, .uses = &put->use, .n_uses = acquires});
        if (!span_make(&call->arena, change.key, (struct kv_bytes){0}, &put->span)) {
            call->resume = kv_fail_memory;
        }
        runner_run(&put->runner);
    }
}

/* Sends the response to a DELETE. A failed ?cas still gives true if the key does not exist. */
static void deleted(struct runner *runner)
{
    const struct kv_call *call = &runner->call;

    if (call->error == KV_REPLICA && call->cause == REPLICA_TOO_MANY_KEYS) {
        answer_text(
            request_take(runner->request), runner->loop, 413,
            "The tree is too large: delete at most 65536 keys, or 16 MiB of keys, at a time");
    } else if (call->error == KV_REFUSED || !consul_call_failed(runner)) {
        answer_bool(runner, call->error == KV_OK || call->written.present == 0);
    }
}

void consul_kv_delete(h2o_req_t *req, struct loop *loop, h2o_iovec_t key)
{
    static const char *const conditions[] = {"cas", "recurse", NULL};
    const bool recurses = query_has(req, "recurse");
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    size_t end_len = 0;
    if (recurses) {
        end_len = range_prefix_end(key.base, key.len, end);
    }
    const struct kv_change change = {.type = recurses ? KV_CHANGE_DELETE_RANGE : KV_CHANGE_DELETE,
                                     .key = {key.base, key.len},
                                     .value = {(const char *)end, end_len}};
    struct kv_write write = {.guards = {{change.key, KV_COMPARE_MOD, KV_EQUAL, 0}},
                             .n_guards = query_has(req, "cas")};
    struct runner *runner;

    if (!write_may(req, loop, GRANTS_RIGHT_WRITE,
                   recurses ? grants_scope_keys(key.base, key.len, end, change.value.n)
                            : grants_scope_key(key.base, key.len)) ||
        !query_check(req, loop) || !conditions_agree(req, loop, conditions) ||
        !query_number(req, loop, "cas", &write.guards[0].number) ||
        (runner = consul_call_new(req, loop, NULL, sizeof(*runner), deleted)) == NULL) {
        return;
    }
    kv_write(&runner->call, &write, &change, 1);
    runner_run(runner);
}
