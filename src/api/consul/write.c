/* PUT and DELETE /v1/kv/KEY: see kv.h.
 *
 * In Consul a PUT that changes nothing takes no index, and wakes nobody. So the present value is read first. If it
 * differs, the write carries a guard that the key is still as it was read; otherwise the comparison is repeated,
 * ATTEMPTS_MAX times at most. If it is equal, a read index confirms that this is the present value, also on the leader.
 *
 * A caller that may not read the key always writes: the index must not tell whether it has guessed the value.
 *
 * Conditions and locks are checked by the state machine, so that their answers are final. */
#include "api/consul/answer.h"
#include "api/consul/entry.h"
#include "api/consul/kv.h"
#include "api/consul/lease_look.h"
#include "api/consul/query.h"
#include "api/consul/session_id.h"
#include "base/metrics.h"
#include "front/caller.h"
#include "http/h2o/guard_body.h"
#include "http/lease_check.h"
#include "watch/ranges.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ATTEMPTS_MAX 8

/* In the request's pool. */
struct write {
    h2o_iovec_t value;
    uint64_t flags;
    bool has_cas;
    uint64_t cas;
    h2o_iovec_t session;
    bool acquires;
    bool only_locks;    /* The caller may lock the key, but not write it */
    uint64_t seen;      /* The key's revision when it was read */
    uint64_t lease;     /* Of the session; 0: there can be none */
    uint64_t unchanged; /* The key is as the client wants it, at this revision; or 0 */
    unsigned attempts;
    bool is_confirmed; /* What this node reads is what the leader has */
};

/* Any node takes it, and passes it on. */
static void submit(struct request *request, enum command_type type, const struct command_op *ops,
                   size_t n, void (*replied)(struct request *, const struct replica_operation *))
{
    struct replica_operation *operation = replica_command_new(type, ops, n);

    if (operation != NULL) {
        operation->forward = true;
    }
    request_submit(request, operation, replied);
}

static struct command_op guard(const struct request *request, uint64_t revision)
{
    return (struct command_op){.type = COMMAND_OP_GUARD,
                               .options = COMMAND_GUARD(COMMAND_MOD_REVISION, COMMAND_EQUAL),
                               .key = request->key,
                               .key_len = request->key_len,
                               .flags = revision};
}

static void finish(struct request *request, bool result)
{
    struct loop *loop = request->loop;

    answer_bool(request_take(request), loop, result);
}

/* Whether the operation was carried out or refused. If not, the request was answered. */
static bool has_outcome(struct request *request, const struct replica_operation *operation)
{
    metrics_observe(METRIC_WRITE_LATENCY, request->loop->replies_us - request->began_us);
    if (operation->status != 0 && operation->status != REPLICA_REFUSED) {
        answer_replica_error(request, operation->status);
        return false;
    }
    return true;
}

/* ---- Values ---- */

static void plain_replied(struct request *request, const struct replica_operation *operation)
{
    if (has_outcome(request, operation)) {
        finish(request, true);
    }
}

/* While a member has an older version, keys have no leases that could be lost. */
static void put_plain(struct request *request)
{
    const struct write *write = request->own;
    const struct command_op op = {.type = COMMAND_OP_PUT,
                                  .key = request->key,
                                  .key_len = request->key_len,
                                  .value = write->value.base,
                                  .value_len = write->value.len,
                                  .flags = write->flags};

    submit(request, COMMAND_WRITE, &op, 1, plain_replied);
}

static void put_replied(struct request *request, const struct replica_operation *operation)
{
    struct write *write = request->own;

    if (operation->status == REPLICA_TOO_EARLY && !write->has_cas) {
        put_plain(request);
        return;
    }
    if (!has_outcome(request, operation)) {
        return;
    }
    if (operation->status == 0 || write->has_cas) {
        finish(request, operation->status == 0);
        return;
    }
    write->attempts++;
    write->is_confirmed = false;
    request_read(request);
}

/* `seen` is the revision that the key had when it was read. */
static void put_submit(struct request *request, uint64_t seen)
{
    const struct write *write = request->own;
    bool is_guarded = write->has_cas || write->attempts < ATTEMPTS_MAX;
    const struct command_op ops[] = {guard(request, write->has_cas ? write->cas : seen),
                                     {.type = COMMAND_OP_PUT,
                                      .options = COMMAND_KEEP_LEASE,
                                      .key = request->key,
                                      .key_len = request->key_len,
                                      .value = write->value.base,
                                      .value_len = write->value.len,
                                      .flags = write->flags}};

    submit(request, COMMAND_TXN, is_guarded ? ops : ops + 1, is_guarded ? 2 : 1, put_replied);
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    struct write *write = request->own;

    if (operation->status != 0) {
        answer_replica_error(request, operation->status);
        return;
    }
    write->is_confirmed = true;
    request_read(request);
}

static void lock_submit(struct request *request);

/* A lock writes the value. So RIGHT_LOCK alone takes no key that holds data. */
static void data_refuse(struct request *request)
{
    struct write *write = request->own;
    struct loop *loop = request->loop;

    if (!write->is_confirmed) {
        request_submit_consistent(request, confirmed);
        return;
    }
    const enum verdict verdict =
        caller_check(loop, request->caller, RIGHT_WRITE, scope_key(request->key, request->key_len));
    if (verdict == VERDICT_ALLOWED) {
        write->only_locks = false;
        lock_submit(request);
    } else {
        caller_refuse(request_take(request), loop, verdict, RIGHT_WRITE);
    }
}

/* A value that cannot be read counts as different: the write replaces it. */
static void present_read(struct request *request, int status, const struct tiers_record *record)
{
    struct write *write = request->own;
    uint64_t revision = status == 0 ? tiers_record_meta(record)->mod_revision : 0;
    bool is_equal = status == 0 && tiers_record_meta(record)->flags == write->flags &&
                    h2o_memis(tiers_record_value(record), record->value_len, write->value.base,
                              write->value.len) &&
                    (!write->has_cas || write->cas == revision) &&
                    (!write->acquires || entry_of_record(record).claims.holder == write->lease);
    bool is_data = status == 0 && entry_is_data(record);

    if (status == 0) {
        tiers_record_release(record);
    } else if (status != TIERS_NOT_FOUND) {
        write->attempts = ATTEMPTS_MAX;
    }
    write->unchanged = is_equal ? revision : 0;
    write->seen = revision;
    if (write->only_locks && is_data) {
        data_refuse(request);
    } else if (write->acquires) {
        lock_submit(request);
    } else if (!is_equal) {
        put_submit(request, revision);
    } else if (write->is_confirmed) {
        finish(request, true);
    } else {
        request_submit_consistent(request, confirmed);
    }
}

/* ---- Locks ---- */

static void session_refuse(struct request *request)
{
    const struct write *write = request->own;
    struct loop *loop = request->loop;
    char text[128];

    snprintf(text, sizeof(text), "invalid session \"%.64s\"", write->session.base);
    answer_text(request_take(request), loop, 500, text);
}

static void session_looked(struct lease_look *look, int status, const struct tiers_record *row)
{
    struct request *request = look->owner;

    (void)row;
    if (request->req == NULL) {
        return; /* Its time was over */
    }
    if (status == TIERS_NOT_FOUND) {
        session_refuse(request);
    } else {
        finish(request, false);
    }
}

/* The key is held or delayed. Clients make a new session if theirs is over, also then. */
static void lock_refuse(struct request *request)
{
    const struct write *write = request->own;
    struct lease_look *look = lease_look_new(request->req, request->loop);

    look->owner = request;
    look->done = session_looked;
    lease_look(look, write->lease);
}

static void acquired(struct request *request, const struct replica_operation *operation)
{
    if (operation->status == REPLICA_NO_LEASE) {
        session_refuse(request);
    } else if (operation->status == REPLICA_REFUSED) {
        lock_refuse(request);
    } else if (has_outcome(request, operation)) {
        finish(request, true);
    }
}

/* Both write the value, too. */
static struct command_op lock_op(const struct request *request, enum command_op_type type)
{
    const struct write *write = request->own;

    return (struct command_op){.type = type,
                               .key = request->key,
                               .key_len = request->key_len,
                               .value = write->value.base,
                               .value_len = write->value.len,
                               .flags = write->flags,
                               .lease = write->lease};
}

static void hold_checked(struct request *request, const struct replica_operation *operation)
{
    struct write *write = request->own;

    if (operation->status == REPLICA_REFUSED) {
        write->unchanged = 0;
        lock_submit(request);
    } else {
        acquired(request, operation);
    }
}

static void guarded_acquired(struct request *request, const struct replica_operation *operation)
{
    struct write *write = request->own;

    if (operation->status == REPLICA_REFUSED && operation->refused_at == 0 &&
        ++write->attempts < ATTEMPTS_MAX) {
        request_read(request);
    } else {
        acquired(request, operation);
    }
}

/* A holder that changes nothing wakes nobody. Only the state machine knows that its session lasts. */
static void lock_submit(struct request *request)
{
    const struct write *write = request->own;

    if (write->unchanged != 0) {
        struct command_op ops[] = {guard(request, write->unchanged), guard(request, write->lease)};
        ops[1].options = COMMAND_GUARD(COMMAND_HOLDER, COMMAND_EQUAL);
        submit(request, COMMAND_TXN, ops, 2, hold_checked);
    } else if (write->only_locks) {
        const struct command_op ops[] = {guard(request, write->seen),
                                         lock_op(request, COMMAND_OP_LOCK)};
        submit(request, COMMAND_TXN, ops, 2, guarded_acquired);
    } else {
        const struct command_op op = lock_op(request, COMMAND_OP_LOCK);
        submit(request, COMMAND_TXN, &op, 1, acquired);
    }
}

static void released(struct request *request, const struct replica_operation *operation)
{
    if (has_outcome(request, operation)) {
        finish(request, operation->status == 0);
    }
}

static void lock_change(struct request *request)
{
    const struct write *write = request->own;

    if (write->lease == 0 && write->acquires) {
        session_refuse(request);
    } else if (write->lease == 0) {
        finish(request, false);
    } else if (write->acquires) {
        lease_check_one(request, (struct lease_use){write->lease, request->key, request->key_len},
                        request_read);
    } else {
        const struct command_op op = lock_op(request, COMMAND_OP_UNLOCK);
        submit(request, COMMAND_TXN, &op, 1, released);
    }
}

/* ---- Requests ---- */

/* The message has only these parameters: another one may be a token. */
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

/* A condition tells of the key. False: the request was answered. */
static bool write_may(h2o_req_t *req, struct loop *loop, unsigned right, struct scope scope)
{
    return caller_may(req, loop, right, scope) &&
           (!query_has(req, "cas") || caller_may(req, loop, RIGHT_READ, scope));
}

static bool value_fits(h2o_req_t *req, struct loop *loop)
{
    uint64_t bytes_max = loop->server->options.max_value_bytes;
    char text[128];

    if (req->entity.len <= bytes_max) {
        return true;
    }
    snprintf(text, sizeof(text),
             "Request body(%s%zu bytes) too large, max size: %" PRIu64 " bytes.",
             guard_body_at_least(req), req->entity.len, bytes_max);
    answer_text(req, loop, 413, text);
    return false;
}

static struct request *write_new(h2o_req_t *req, struct loop *loop, h2o_iovec_t key,
                                 const struct write *write)
{
    struct request *request = request_new(req, loop);

    if (request != NULL) {
        request->own = h2o_mem_alloc_pool(&req->pool, sizeof(*write));
        memcpy(request->own, write, sizeof(*write));
        request->key = key.base;
        request->key_len = key.len;
        request->read_replied = present_read;
    }
    return request;
}

void kv_put(h2o_req_t *req, struct loop *loop, h2o_iovec_t key)
{
    static const char *const conditions[] = {"cas", "acquire", "release"};
    bool acquires = query_has(req, "acquire"), releases = query_has(req, "release");
    struct write write = {
        .value = req->entity, .acquires = acquires, .has_cas = query_has(req, "cas")};
    const struct scope scope = scope_key(key.base, key.len);
    struct request *request;

    if (!write_may(req, loop, acquires || releases ? RIGHT_LOCK : RIGHT_WRITE, scope) ||
        !query_check(req, loop) || !conditions_agree(req, loop, conditions) ||
        !query_number(req, loop, "flags", &write.flags) ||
        !query_number(req, loop, "cas", &write.cas) || !value_fits(req, loop)) {
        return;
    }
    write.only_locks = acquires && !caller_has(loop, caller_of(req), RIGHT_WRITE, scope);
    if (!acquires && !caller_has(loop, caller_of(req), RIGHT_READ, scope)) {
        write.attempts = ATTEMPTS_MAX;
    }
    write.session = query_value(req, acquires ? "acquire" : "release");
    write.lease =
        write.session.len > 0 ? session_id_read(write.session.base, write.session.len) : 0;
    request = write_new(req, loop, key, &write);
    if (request == NULL) {
        return;
    }
    if (acquires || releases) {
        lock_change(request);
    } else if (write.attempts == ATTEMPTS_MAX) {
        put_submit(request, 0);
    } else {
        request_read(request);
    }
}

/* An absent key is as the client wants it. */
static void deleted(struct request *request, const struct replica_operation *operation)
{
    if (has_outcome(request, operation)) {
        finish(request, operation->status == 0 || operation->present == 0);
    }
}

static void range_deleted(struct request *request, const struct replica_operation *operation)
{
    struct loop *loop = request->loop;

    if (operation->status == REPLICA_TOO_MANY_KEYS) {
        answer_text(
            request_take(request), loop, 413,
            "The tree is too large: delete at most 65536 keys, or 16 MiB of keys, at a time");
    } else {
        deleted(request, operation);
    }
}

void kv_delete(h2o_req_t *req, struct loop *loop, h2o_iovec_t key)
{
    static const char *const conditions[] = {"cas", "recurse", NULL};
    static const char first_key[1] = "";
    struct write write = {.has_cas = query_has(req, "cas")};
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
    struct command_op ops[2] = {0};
    const bool recurses = query_has(req, "recurse");
    const size_t end_len = recurses ? range_prefix_end(key.base, key.len, end) : 0;
    struct request *request;

    if (!write_may(req, loop, RIGHT_WRITE,
                   recurses ? scope_keys(key.base, key.len, end, end_len)
                            : scope_key(key.base, key.len)) ||
        !query_check(req, loop) || !conditions_agree(req, loop, conditions) ||
        !query_number(req, loop, "cas", &write.cas) ||
        (request = write_new(req, loop, key, &write)) == NULL) {
        return;
    }
    ops[0] = guard(request, write.cas);
    ops[1] = (struct command_op){.type = COMMAND_OP_DELETE, .key = key.base, .key_len = key.len};
    if (recurses) {
        ops[1].type = COMMAND_OP_DELETE_RANGE;
        ops[1].value = end;
        ops[1].value_len = end_len;
        if (key.len == 0) {
            ops[1].key = first_key;
            ops[1].key_len = 1;
        }
        submit(request, COMMAND_TXN, &ops[1], 1, range_deleted);
    } else if (write.has_cas) {
        submit(request, COMMAND_TXN, ops, 2, deleted);
    } else {
        submit(request, COMMAND_WRITE, &ops[1], 1, deleted);
    }
}
