/* Runs Consul's transactions optimistically, as the four callbacks of a kv_plan (core/kv/txn.h):
 *
 * 1. permit() checks the caller's rights.
 * 2. decide() reads the keys, and simulates the operations on copies of them. If one operation
 *    fails, the whole transaction fails, and writes nothing.
 * 3. command() builds the write: the changes, and guards. A guard is a condition that a key is
 *    still as it was read. If a guard fails, the core starts again.
 * 4. answer() runs the operations once more to collect their results.
 *
 * Under contention the command has as few guards as possible. A key that is only set, deleted or
 * returned then gets no guard. A write to it is sent even if it seems to change nothing.
 *
 * A "tree" is Consul's word for all keys with a prefix.
 */
#include "api/consul/txn_plan.h"

#include "api/consul/entry.h"

#include <stdlib.h>

#define NO_SESSION "invalid session for key \"%.*s\""
/* The number of attempts in which a transaction guards a key that it only sets or deletes. Later
 * attempts omit the guard, so the metadata returned for that key may be inexact. This limit matters
 * on a node that keeps no old versions of keys. */
#define ATTEMPTS_GUARDED 2

/* How much the transaction depends on a key: not at all, only for a result, on whether the key
 * exists, or on its exact revision. Each level includes the levels before it. */
enum txn_need { NEEDS_NOTHING, NEEDS_RESULT, NEEDS_EXISTENCE, NEEDS_REVISION };

struct txn_key {
    struct kv_span span;
    enum txn_need need;
    /* True if the caller may not read the key. The key then appears in no result, and a write to it
     * is sent even if the write changes nothing. */
    bool is_hidden;
    /* is_written: some operation writes the key. is_asked: a get or get-or-empty operation returns
     * the key. */
    bool is_written, is_asked;
    bool is_set;          /* A set operation compares the value with its own */
    struct kv_read *read; /* The key as read from the store; NULL if the key is not read */
    struct kv_row now;    /* The key's state after the operations so far */
};

static const struct {
    /* The caller needs all of these rights. get-tree needs none, because it omits the keys that the
     * caller may not read. */
    unsigned rights;
    enum txn_need need;
} verbs[] = {
    [TXN_SET] = {GRANTS_RIGHT_WRITE, NEEDS_NOTHING},
    [TXN_CAS] = {GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, NEEDS_REVISION},
    [TXN_LOCK] = {GRANTS_RIGHT_LOCK, NEEDS_REVISION},
    [TXN_UNLOCK] = {GRANTS_RIGHT_LOCK, NEEDS_REVISION},
    [TXN_GET] = {GRANTS_RIGHT_READ, NEEDS_EXISTENCE},
    [TXN_GET_OR_EMPTY] = {GRANTS_RIGHT_READ, NEEDS_RESULT},
    [TXN_GET_TREE] = {0, NEEDS_RESULT},
    [TXN_CHECK_INDEX] = {GRANTS_RIGHT_READ, NEEDS_REVISION},
    [TXN_CHECK_SESSION] = {GRANTS_RIGHT_READ, NEEDS_REVISION},
    [TXN_CHECK_NOT_EXISTS] = {GRANTS_RIGHT_READ, NEEDS_EXISTENCE},
    [TXN_DELETE] = {GRANTS_RIGHT_WRITE, NEEDS_NOTHING},
    [TXN_DELETE_CAS] = {GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, NEEDS_REVISION},
    [TXN_DELETE_TREE] = {GRANTS_RIGHT_WRITE, NEEDS_NOTHING},
};

static enum kv_error permit(struct kv_call *call)
{
    struct txn_state *state = call->context;

    for (size_t i = 0; i < state->body.n; i++) {
        const struct txn_op *op = &state->body.ops[i];
        for (unsigned right = GRANTS_RIGHT_READ; right <= GRANTS_RIGHT_LOCK; right <<= 1) {
            if ((verbs[op->verb].rights & right) != 0 && !kv_permit_span(call, right, &op->span)) {
                return call->error;
            }
        }
    }
    for (size_t i = 0; i < state->n_keys; i++) {
        state->keys[i].is_hidden |=
            !kv_has(call, GRANTS_RIGHT_READ, span_scope(&state->keys[i].span));
    }
    return KV_OK;
}

/* ---- Simulating the operations ---- */

static bool exists(const struct kv_row *row)
{
    return row->mod_revision != 0;
}

/* Checks the operation against the key's state `now`. Returns NULL if it succeeds. Otherwise
 * returns Consul's error message, as a printf format that takes the key. */
static const char *failure_of(const struct txn_op *op, const struct kv_row *now)
{
    switch (op->verb) {
    case TXN_CAS:
        return now->mod_revision != op->index ? "failed to set key \"%.*s\", index is stale" : NULL;
    case TXN_LOCK:
        return op->lease == 0 ? NO_SESSION
               : now->claims.holder != 0 && now->claims.holder != op->lease
                   ? "failed to lock key \"%.*s\", lock is already held"
                   : NULL;
    case TXN_UNLOCK:
        return op->lease == 0 || now->claims.holder != op->lease
                   ? "failed to unlock key \"%.*s\", lock isn't held, or is held by another session"
                   : NULL;
    case TXN_GET:
        return exists(now) ? NULL : "key \"%.*s\" doesn't exist";
    case TXN_CHECK_INDEX:
        return !exists(now) ? "failed to check index, key \"%.*s\" doesn't exist"
               : now->mod_revision != op->index ? "failed index check for key \"%.*s\""
                                                : NULL;
    case TXN_CHECK_SESSION:
        return !exists(now) ? "failed to check session, key \"%.*s\" doesn't exist"
               : now->claims.holder != op->lease || (op->has_session && op->lease == 0)
                   ? "failed session check for key \"%.*s\""
                   : NULL;
    case TXN_CHECK_NOT_EXISTS:
        return exists(now) ? "key \"%.*s\" exists" : NULL;
    case TXN_DELETE_CAS:
        return exists(now) && now->mod_revision != op->index
                   ? "failed to delete key \"%.*s\", index is stale"
                   : NULL;
    default:
        return NULL;
    }
}

/* Whether the command omits the guard that the key's revision is unchanged. */
static bool is_unguarded(const struct kv_call *call, const struct txn_key *key)
{
    return key->need == NEEDS_NOTHING
               ? key->is_hidden || call->txn.is_contended || call->conflicts >= ATTEMPTS_GUARDED
               : key->need < NEEDS_REVISION && call->txn.is_contended;
}

/* Consul's clients send the flags 0 if their user has set none. */
static uint64_t flags_after(const struct txn_op *op, const struct kv_row *now)
{
    return write_flags_after(&(struct kv_change){.flags = op->flags}, now->flags);
}

/* Whether the operation must be included in the write that command() builds. An operation that
 * would change nothing is left out, but only if its key has a guard and the caller may read the
 * key. */
static bool writes(const struct kv_call *call, const struct txn_op *op, const struct txn_key *key)
{
    const struct kv_row *now = &key->now;

    if (op->verb == TXN_DELETE || op->verb == TXN_DELETE_CAS) {
        return exists(now) || key->is_hidden || is_unguarded(call, key);
    }
    return txn_verb_writes(op->verb) &&
           (op->verb == TXN_LOCK || op->verb == TXN_UNLOCK || key->is_hidden ||
            is_unguarded(call, key) || !exists(now) || now->flags != flags_after(op, now) ||
            key_compare(now->value.at, now->value.n, op->value, op->value_len) != 0);
}

static void row_change(const struct txn_op *op, struct kv_row *now, uint64_t revision)
{
    if (op->verb == TXN_DELETE || op->verb == TXN_DELETE_CAS || op->verb == TXN_DELETE_TREE) {
        *now = (struct kv_row){.key = now->key};
        return;
    }
    now->create_revision = exists(now) ? now->create_revision : revision;
    now->mod_revision = revision;
    now->value = (struct kv_bytes){op->value, op->value_len};
    now->flags = flags_after(op, now);
    if (op->verb == TXN_LOCK) {
        now->claims.lock_index += now->claims.holder != op->lease;
        now->claims.holder = op->lease;
    } else if (op->verb == TXN_UNLOCK) {
        now->claims.holder = 0;
    }
}

static enum kv_error result_add(struct kv_call *call, struct kv_row row, bool with_value)
{
    struct txn_state *state = call->context;

    row.value.n = with_value ? row.value.n : 0;
    if (!kv_txn_show(call, &row)) {
        return KV_ANSWER_TOO_LARGE;
    }
    if (!kv_rows_add(&call->work, &state->results, row)) {
        return KV_NO_ROOM;
    }
    return KV_OK;
}

/* Returns a flag for each row that a get-tree has read, which is true if an earlier delete-tree of
 * this transaction covers the row. Returns NULL if out of memory. */
static bool *tree_prune(struct kv_call *call, const struct txn_op *op)
{
    const struct txn_state *state = call->context;
    const struct kv_rows *tree = &op->tree->rows;
    bool *is_deleted = arena_take_zeros(&call->work, tree->n, sizeof(*is_deleted));

    for (const struct txn_op *earlier = state->body.ops; is_deleted != NULL && earlier < op;
         earlier++) {
        if (earlier->verb == TXN_DELETE_TREE) {
            const struct kv_span *span = &earlier->span;
            const size_t from = kv_rows_before(tree->rows, tree->n, span->from);
            const size_t to =
                span->to.n > 0 ? kv_rows_before(tree->rows, tree->n, span->to) : tree->n;
            memset(is_deleted + from, true, to - from);
        }
    }
    return is_deleted;
}

/* Adds the results of a get-tree. Merges two sorted lists: the rows that were read, and the keys
 * that the transaction names. The latter take precedence, because the transaction may have changed
 * them. */
static enum kv_error tree_show(struct kv_call *call, const struct txn_op *op)
{
    const struct txn_state *state = call->context;
    const struct kv_rows *tree = &op->tree->rows;
    const bool *is_deleted = tree_prune(call, op);
    enum kv_error error = is_deleted != NULL ? KV_OK : KV_NO_ROOM;

    for (size_t r = 0, k = 0; error == KV_OK && (r < tree->n || k < state->n_keys);) {
        const int order = r == tree->n ? 1
                          : k == state->n_keys
                              ? -1
                              : kv_bytes_compare(tree->rows[r].key, state->keys[k].span.from);
        const struct kv_row *row = order < 0 ? &tree->rows[r] : &state->keys[k].now;
        if (exists(row) && span_contains(&op->span, row->key) &&
            (order < 0 ? !is_deleted[r] : !state->keys[k].is_hidden)) {
            error = result_add(call, *row, true);
        }
        r += order <= 0;
        k += order >= 0;
    }
    return error;
}

static enum kv_error key_run(struct kv_call *call, struct txn_op *op, uint64_t revision)
{
    struct txn_state *state = call->context;
    struct txn_key *key = &state->keys[op->at];

    if (!state->is_answering) {
        const char *failure = state->failures[op - state->body.ops] = failure_of(op, &key->now);
        state->has_failed |= failure != NULL;
        op->writes = failure == NULL && writes(call, op, key);
    }
    if (op->writes) {
        row_change(op, &key->now, revision);
    }
    if (!state->is_answering || op->verb == TXN_DELETE || op->verb == TXN_DELETE_CAS ||
        op->verb == TXN_CHECK_NOT_EXISTS || key->is_hidden) {
        return KV_OK;
    }
    return result_add(call, key->now, op->verb == TXN_GET || op->verb == TXN_GET_OR_EMPTY);
}

/* Simulates all operations in order, starting from the keys as they were read. Changed keys get
 * `revision`. Collects the results if state->is_answering is set, and otherwise the failures. */
static enum kv_error ops_run(struct kv_call *call, uint64_t revision)
{
    struct txn_state *state = call->context;
    enum kv_error error = KV_OK;

    for (struct txn_key *key = state->keys; key < state->keys + state->n_keys; key++) {
        key->now =
            key->read != NULL ? kv_read_row(key->read) : (struct kv_row){.key = key->span.from};
    }
    for (struct txn_op *op = state->body.ops;
         op < state->body.ops + state->body.n && error == KV_OK; op++) {
        if (op->verb == TXN_GET_TREE) {
            if (state->is_answering) {
                error = tree_show(call, op);
            }
        } else if (op->verb != TXN_DELETE_TREE) {
            error = key_run(call, op, revision);
        }
        for (size_t i = 0; op->verb == TXN_DELETE_TREE && i < state->n_keys; i++) {
            if (span_contains(&op->span, state->keys[i].span.from)) {
                row_change(op, &state->keys[i].now, revision);
            }
        }
        op->writes |= op->verb == TXN_DELETE_TREE;
    }
    return error;
}

/* ---- The callbacks of the plan ---- */

/* Requests the read `wanted` from the key-value core. If the result is not available yet, sets
 * txn.is_undecided, so that decide() is called again later. Returns false if out of memory. */
static bool ask_for_key(struct kv_call *call, struct kv_read wanted, struct kv_read **ret_read)
{
    wanted.keep = SIZE_MAX;
    *ret_read = kv_txn_read(call, &wanted);
    call->txn.is_undecided |= *ret_read != NULL && !(*ret_read)->is_known;
    return *ret_read != NULL;
}

/* Asks for the value that a cas operation compares with its own, once the key is known to have the
 * operation's index. Returns false if out of memory. */
static bool ask_for_value(struct kv_call *call, const struct txn_op *op)
{
    struct txn_key *key = &((struct txn_state *)call->context)->keys[op->at];

    if (key->read == NULL || !key->read->is_known || op->index == 0 ||
        kv_read_row(key->read).mod_revision != op->index) {
        return true;
    }
    return ask_for_key(call, (struct kv_read){.span = key->span, .values = true}, &key->read);
}

/* Asks the core for all keys and trees that the operations must read. Returns false if out of
 * memory. */
static bool request_reads(struct kv_call *call)
{
    struct txn_state *state = call->context;
    bool shows_trees = false;

    for (size_t i = 0; i < state->body.n; i++) {
        shows_trees |= state->body.ops[i].verb == TXN_GET_TREE;
    }
    for (struct txn_key *key = state->keys; key < state->keys + state->n_keys; key++) {
        /* `is_shown` asks the key-value core to return the key exactly as it was when the
         * transaction committed. Normally the core ensures that by adding a guard. After conflicts
         * with other writers (`is_contended`) it looks up the key's stored old versions instead. So
         * a key that must have no guard gets `is_shown` only if `is_contended` is set. */
        const bool is_shown = call->txn.is_contended ? !key->is_hidden : !is_unguarded(call, key);
        key->read = NULL;
        if (key->is_hidden && key->need == NEEDS_NOTHING) {
            continue;
        }
        const struct kv_read wanted = {.span = key->span,
                                       .values = key->is_asked || key->is_set || shows_trees,
                                       .is_shown = is_shown,
                                       .is_written = key->is_written,
                                       .is_asked = key->is_asked};
        if (!ask_for_key(call, wanted, &key->read)) {
            return false;
        }
    }
    for (struct txn_op *op = state->body.ops; op < state->body.ops + state->body.n; op++) {
        if (op->verb == TXN_CAS && !ask_for_value(call, op)) {
            return false;
        }
        if (op->verb != TXN_GET_TREE) {
            continue;
        }
        const struct kv_read wanted = {.span = op->span,
                                       .values = true,
                                       .skips_hidden = true,
                                       .is_shown = true,
                                       .may_be_folder = true};
        if (!ask_for_key(call, wanted, &op->tree)) {
            return false;
        }
    }
    return true;
}

/* Simulates the operations once all reads have arrived, and decides whether the transaction must
 * write. */
static enum kv_error decide(struct kv_call *call)
{
    struct txn_state *state = call->context;

    if (!request_reads(call)) {
        return KV_NO_ROOM;
    }
    if (call->txn.is_undecided) {
        return KV_OK;
    }
    state->is_answering = state->has_failed = false;
    const enum kv_error error = ops_run(call, UINT64_MAX);
    for (size_t i = 0; i < state->body.n; i++) {
        const struct txn_op *op = &state->body.ops[i];
        call->txn.writes |= op->writes && !state->has_failed;
    }
    /* Locking a key overwrites its value. So locking an existing key that has never been locked
     * needs GRANTS_RIGHT_WRITE in addition to GRANTS_RIGHT_LOCK. */
    for (const struct txn_op *op = state->body.ops; op < state->body.ops + state->body.n; op++) {
        if (op->verb != TXN_LOCK) {
            continue;
        }
        const struct kv_row row = kv_read_row(state->keys[op->at].read);
        if (entry_is_data(&row) && !kv_has(call, GRANTS_RIGHT_WRITE, span_scope(&op->span))) {
            /* answer() denies the request once the core has confirmed that the read is current. */
            call->txn.writes = false;
            state->refused = &op->span;
            return error;
        }
    }
    state->refused = NULL;
    return error;
}

static struct kv_change change_of(const struct txn_op *op)
{
    const struct kv_bytes value = {op->value, op->value_len};

    switch (op->verb) {
    case TXN_DELETE_TREE:
        return (struct kv_change){
            .type = KV_CHANGE_DELETE_RANGE, .key = op->span.from, .value = op->span.to};
    case TXN_DELETE:
    case TXN_DELETE_CAS:
        return (struct kv_change){.type = KV_CHANGE_DELETE, .key = op->span.from};
    case TXN_LOCK:
    case TXN_UNLOCK:
        return (struct kv_change){.type = op->verb == TXN_LOCK ? KV_CHANGE_LOCK : KV_CHANGE_UNLOCK,
                                  .key = op->span.from,
                                  .value = value,
                                  .flags = op->flags,
                                  .lease = op->lease,
                                  .is_holder_checked = true};
    default:
        return (struct kv_change){
            .key = op->span.from, .value = value, .flags = op->flags, .keeps_lease = true};
    }
}

static enum kv_error command(struct kv_call *call)
{
    const struct txn_state *state = call->context;

    for (const struct txn_key *key = state->keys; key < state->keys + state->n_keys; key++) {
        if (!is_unguarded(call, key)) {
            kv_txn_guard_read(call, key->read);
        } else if (key->need == NEEDS_EXISTENCE && !key->read->is_guarded) {
            kv_txn_guard(call,
                         &(struct kv_guard){key->span.from, KV_COMPARE_MOD,
                                            key->read->count > 0 ? KV_NOT_EQUAL : KV_EQUAL, 0});
        }
    }
    for (size_t i = 0; i < state->body.n && call->txn.writes; i++) {
        if (state->body.ops[i].writes) {
            const struct kv_change change = change_of(&state->body.ops[i]);
            (void)kv_txn_change(call, &change);
        }
    }
    return KV_OK;
}

static enum kv_error answer(struct kv_call *call)
{
    struct txn_state *state = call->context;

    if (state->refused != NULL) {
        return kv_permit_span(call, GRANTS_RIGHT_WRITE, state->refused) ? KV_DENIED : call->error;
    }
    state->results = (struct kv_rows){0};
    state->is_answering = true;
    if (state->has_failed) {
        return KV_OK;
    }
    return ops_run(call, call->txn.is_committed ? call->revision : UINT64_MAX);
}

void txn_plan_refused(const struct kv_call *call)
{
    struct txn_state *state = call->context;
    size_t change = 0;

    state->has_failed = true;
    for (size_t i = 0; i < state->body.n; i++) {
        if (state->body.ops[i].writes && change++ == call->txn.refused_at) {
            state->failures[i] = call->cause == REPLICA_REFUSED
                                     ? "failed to lock key \"%.*s\" due to lock delay"
                                     : NO_SESSION;
        }
    }
}

/* ---- Starting a transaction ---- */

static int ops_compare(const void *left, const void *right)
{
    return kv_bytes_compare((*(const struct txn_op *const *)left)->span.from,
                            (*(const struct txn_op *const *)right)->span.from);
}

/* Fills state->keys with the distinct keys of the operations, in sorted order, and options->uses
 * with the sessions that take locks. Returns false if out of memory. */
static bool keys_list(struct arena *arena, struct txn_state *state, struct kv_txn_options *options)
{
    const size_t n_ops = state->body.n;
    struct txn_op **sorted = arena_take(arena, n_ops * sizeof(*sorted));
    size_t n = 0;

    state->keys = arena_take(arena, n_ops * sizeof(*state->keys));
    state->failures = arena_take_zeros(arena, n_ops, sizeof(*state->failures));
    options->uses = arena_take(arena, n_ops * sizeof(*options->uses));
    if (sorted == NULL || state->keys == NULL || state->failures == NULL || options->uses == NULL) {
        return false;
    }
    for (struct txn_op *op = state->body.ops; op < state->body.ops + n_ops; op++) {
        const struct kv_bytes key = {op->key, op->key_len};
        bool has_span;
        if (txn_verb_takes_prefix(op->verb)) {
            has_span = span_of_prefix(arena, key, &op->span);
        } else {
            has_span = span_make(arena, key, (struct kv_bytes){0}, &op->span);
        }
        if (!has_span) {
            return false;
        }
        if (op->span.single) {
            sorted[n++] = op;
        }
        if (op->verb == TXN_LOCK && op->lease != 0) {
            options->uses[options->n_uses++] =
                (struct kv_lease_use){.lease = op->lease, .key = key};
        }
        options->is_read_only &= !txn_verb_writes(op->verb);
    }
    qsort(sorted, n, sizeof(*sorted), ops_compare);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || ops_compare(&sorted[i - 1], &sorted[i]) != 0) {
            state->keys[state->n_keys++] = (struct txn_key){.span = sorted[i]->span};
        }
        struct txn_key *key = &state->keys[sorted[i]->at = state->n_keys - 1];
        key->need =
            verbs[sorted[i]->verb].need > key->need ? verbs[sorted[i]->verb].need : key->need;
        key->is_written |= txn_verb_writes(sorted[i]->verb);
        key->is_set |= sorted[i]->verb == TXN_SET;
        key->is_asked |= sorted[i]->verb == TXN_GET || sorted[i]->verb == TXN_GET_OR_EMPTY;
    }
    return true;
}

void txn_plan_begin(struct kv_call *call, struct txn_state *state)
{
    static const struct kv_plan plan = {permit, decide, command, answer};
    struct kv_txn_options options = {.reads_max = state->body.n,
                                     .ops_max = 2 * state->body.n,
                                     .bytes_max = CONSUL_ANSWER_BYTES_MAX,
                                     .is_read_only = true};

    call->context = state;
    call->resume = kv_fail_memory;
    if (keys_list(&call->arena, state, &options)) {
        kv_txn(call, &plan, &options);
    }
}
