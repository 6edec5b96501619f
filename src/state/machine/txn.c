/* Applies a transaction in two passes, so that nothing ever has to be rolled back:
 *
 * 1. Check all *guards* (the transaction's conditions), locks, leases and limits against the state
 *    before the transaction. The first failed check refuses the transaction.
 * 2. Apply all changes with one revision. An error here is fatal.
 *
 * A transaction that depends on a key whose TTL has ended is postponed. The leader deletes the key
 * in a command of its own, and then proposes the transaction again.
 *
 * If damage makes a checked key unreadable, the sole member of a cluster refuses with STATE_HIDDEN.
 * While it replays its log after a restart, the transaction becomes *doubtful* instead: its
 * original result is unknown, and pass 2 makes its keys unreadable (see replay_doubts.h).
 */
#include "state/machine/txn.h"

#include "document/flat/format_flags.h"
#include "state/machine/ranges.h"
#include "state/machine/session.h"

#include <assert.h>
#include <stdlib.h>

/* A transaction with ranges counts as this many extra keys towards the limit on the work of one log
 * entry. Its scans may have to skip many deleted keys. */
#define RANGES_WORK 128

/* ---- Guards ---- */

static uint64_t field_of(const struct store_key *key, enum command_field field)
{
    switch (field) {
    case COMMAND_MOD_REVISION:
        return key->meta.mod_revision;
    case COMMAND_CREATE_REVISION:
        return key->meta.create_revision;
    case COMMAND_VERSION:
        return key->meta.version;
    case COMMAND_KEY_LEASE:
        return key->claims.lease;
    case COMMAND_HOLDER:
        return key->claims.holder;
    case COMMAND_LOCK_TOKEN:
        return key->claims.lock_token;
    case COMMAND_IS_DATA:
        return key->exists && (key->claims.holder == 0 || key->claims.holder != key->claims.lease);
    }
    return 0;
}

static bool compares(uint64_t value, enum command_comparison comparison, uint64_t with)
{
    switch (comparison) {
    case COMMAND_EQUAL:
        return value == with;
    case COMMAND_NOT_EQUAL:
        return value != with;
    case COMMAND_LESS:
        return value < with;
    case COMMAND_GREATER:
        return value > with;
    }
    return false;
}

/* ---- Checks that may refuse a transaction ---- */

static int check_lease(struct store *store, uint64_t lease, int *ret_status)
{
    if (lease == 0) {
        return 0;
    }
    bool exists = true;
    const int error = store_lease_exists(store, lease, &exists);
    if (!exists && store_may_have_lost(store, 0)) {
        store->is_doubtful = true;
    } else if (!exists) {
        *ret_status = STATE_NO_LEASE;
    }
    return error;
}

/* Checks that the locking lease exists, and that the key is not in a lock delay: the time after its
 * last holder's end in which nobody may lock it. Locks with COMMAND_LOCK_ENDS ignore the delay,
 * because fencing tokens protect them. */
static int check_lock(struct store *store, const struct command_op *op, int *ret_status)
{
    bool delayed = false;
    int error = 0;
    if ((op->options & COMMAND_LOCK_ENDS) == 0) {
        error = session_is_delayed(store, op->key, op->key_len, &delayed);
    }
    *ret_status = delayed ? STATE_REFUSED : 0;
    if (error != 0) {
        return error;
    }
    return check_lease(store, op->lease, ret_status);
}

/* Whether a guard may originally have had another result than in this replay. After damage,
 * replayed revisions may be too high, and an overwritten key may have lost its create revision and
 * version. A guard whose revision still matches the key's is reliable, because a client only names
 * revisions that it has seen. */
static bool is_doubtful(const struct store *store, const struct command_op *op,
                        const struct store_key *key)
{
    const enum command_field field = (enum command_field)(op->options & 15);
    const bool is_revision = field == COMMAND_MOD_REVISION || field == COMMAND_CREATE_REVISION ||
                             field == COMMAND_LOCK_TOKEN;
    return op->type == COMMAND_OP_GUARD &&
           (((field == COMMAND_CREATE_REVISION || field == COMMAND_VERSION) && op->flags != 0 &&
             replay_doubts_is_anew(&store->doubts, key->meta.create_revision)) ||
            (is_revision &&
             replay_doubts_may_reach(&store->doubts, field_of(key, field),
                                     op->flags - (op->options >> 4 == COMMAND_LESS))));
}

static bool has_expired(const struct store *store, const struct tiers_meta *meta)
{
    return store->ends_are_final && meta->expires_ms != 0 && meta->expires_ms <= store->time_ms;
}

/* Checks a delete, which reports whether its key existed, or a put that keeps its expiry. */
static int check_expiry(struct store *store, const struct command_op *op, int *ret_status)
{
    if (!store->bound || !store->ends_are_final || *ret_status != 0) {
        return 0;
    }
    struct tiers_meta meta;
    const int error =
        tiers_lookup_meta(store->tiers, TIERS_SPACE_USER, op->key, op->key_len, &meta);
    if (error == 0 && has_expired(store, &meta)) {
        *ret_status = STATE_POSTPONED;
    }
    return error == TIERS_NOT_FOUND || store_tolerates(store, error) ? 0 : error;
}

/* Checks a guard, lock or unlock against its key. A refusal is reported in `result`. Returns
 * TIERS_CORRUPT if the key is unreadable, unless this is a replay. */
static int check_key(struct store *store, const struct command_op *op, struct state_result *result)
{
    struct store_key key;
    int error = store_look(store, op->key, op->key_len, &key);
    bool holds = true;
    if (store->replays && error == 0 &&
        (key.is_hidden || store_may_have_lost(store, key.meta.create_revision) ||
         is_doubtful(store, op, &key))) {
        store->is_doubtful = true;
        if (op->type == COMMAND_OP_LOCK) {
            return check_lease(store, op->lease, &result->status);
        }
        return 0;
    }
    if (key.is_hidden) {
        return TIERS_CORRUPT;
    }
    if (error == 0 && has_expired(store, &key.meta)) {
        result->status = STATE_POSTPONED;
        return 0;
    }
    result->present = key.meta.mod_revision;
    if (op->type == COMMAND_OP_GUARD) {
        holds = compares(field_of(&key, (enum command_field)(op->options & 15)),
                         (enum command_comparison)(op->options >> 4), op->flags);
    } else if ((op->options & COMMAND_HOLDER_CHECKED) == 0) {
        holds = key.claims.holder == op->lease ||
                (op->type == COMMAND_OP_LOCK && key.claims.holder == 0);
    }
    result->status = holds ? 0 : STATE_REFUSED;
    if (error != 0) {
        return error;
    }
    if (op->type == COMMAND_OP_LOCK && holds) {
        return check_lock(store, op, &result->status);
    }
    return 0;
}

/* Runs the checks of pass 1 for one operation. */
static int check(struct store *store, struct ranges *ranges, const struct command_op *op,
                 struct state_result *result)
{
    int error = 0;
    if (ranges->n > 0 && (ranges_has(op) || command_op_puts(op))) {
        error = ranges_check(ranges, store, op, &result->status);
    }
    switch (op->type) {
    case COMMAND_OP_GUARD:
    case COMMAND_OP_LOCK:
    case COMMAND_OP_UNLOCK:
        return check_key(store, op, result);
    case COMMAND_OP_PUT:
        if ((op->options & COMMAND_KEEP_EXPIRY) != 0) {
            error = check_expiry(store, op, &result->status);
        }
        if (error != 0) {
            return error;
        }
        return check_lease(store, op->lease, &result->status);
    case COMMAND_OP_DELETE:
        return check_expiry(store, op, &result->status);
    case COMMAND_OP_GUARD_RANGE:
    case COMMAND_OP_DELETE_RANGE:
    case COMMAND_OP_REQUEST:
    case COMMAND_OP_AUTHOR:
    case COMMAND_OP_NOTE:
        break;
    }
    return error;
}

/* ---- Applying the transaction's puts and deletes ---- */

/* Applies a put, lock or unlock. Works out the key's new lease, lock, flags and expiry time from
 * the operation and from the key's current version. */
int txn_put(struct store *store, const struct command_op *op)
{
    struct store_key old = {0};
    const bool keeps_format =
        store->keeps_format_flags && op->flags == 0 && (op->options & COMMAND_CLEAR_FLAGS) == 0;
    if (!store->bound && !keeps_format && op->lease == 0 && op->options == 0 &&
        !(store->replays && store->is_only_state)) {
        return store_put(store, op, op->flags, &old.claims, NULL);
    }
    int error = store_look(store, op->key, op->key_len, &old);
    if (error != 0) {
        return error;
    }
    struct tiers_claims claims = old.claims;
    /* If a key is attached to the same lease that holds its lock, a put without a lease keeps it
     * attached. So the key is still deleted when that lease ends, whichever client has written it.
     */
    bool keeps_lease = (op->options & COMMAND_KEEP_LEASE) != 0 ||
                       (op->lease == 0 && claims.lease == claims.holder);
    claims.lease = keeps_lease ? claims.lease : op->lease;
    if (op->type == COMMAND_OP_LOCK && claims.holder != op->lease) {
        claims.holder = op->lease;
        claims.lock_index++;
        claims.lock_token = store_revision(store);
    }
    if (op->type == COMMAND_OP_LOCK) {
        claims.lease = (op->options & COMMAND_LOCK_ENDS) != 0 ? op->lease : old.claims.lease;
    } else if (op->type == COMMAND_OP_UNLOCK) {
        claims.lease = old.claims.lease != op->lease ? old.claims.lease : 0;
        claims.holder = claims.lock_token = 0;
    }
    uint64_t flags = keeps_format ? format_flags_kept(old.meta.flags) : op->flags;
    if ((op->options & COMMAND_KEEP_FLAGS) != 0) {
        flags = old.meta.flags;
    }
    struct command_op timed = *op;
    timed.expires_ms =
        (op->options & COMMAND_KEEP_EXPIRY) != 0 ? old.meta.expires_ms : op->expires_ms;
    return store_put(store, &timed, flags, &claims, &old);
}

/* Applies one operation in pass 2. *ret_count gets the number of keys that it has changed. */
static int change(struct store *store, struct ranges *ranges, const struct command_op *op,
                  uint32_t *ret_count)
{
    bool existed = true;
    int error = 0;
    switch (op->type) {
    case COMMAND_OP_PUT:
    case COMMAND_OP_LOCK:
    case COMMAND_OP_UNLOCK:
        if (ranges->n > 0) {
            ranges_put(ranges, op);
        }
        error = txn_put(store, op);
        break;
    case COMMAND_OP_DELETE:
        error = store_delete(store, op->key, op->key_len, &existed);
        break;
    case COMMAND_OP_DELETE_RANGE:
        return ranges_delete(ranges, store, op, ret_count);
    case COMMAND_OP_GUARD:
    case COMMAND_OP_GUARD_RANGE:
    case COMMAND_OP_REQUEST:
    case COMMAND_OP_AUTHOR:
    case COMMAND_OP_NOTE:
        existed = false;
        break;
    }
    *ret_count = existed;
    return error;
}

static int check_and_change(struct store *store, struct ranges *ranges, struct command_view command,
                            struct state_result *ret_result)
{
    struct command_view ops = command;
    bool deletes = false;
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&ops, &op);
        ret_result->present = 0; /* Clear the value that the previous operation has set */
        if (ranges_has(&op) && ranges->n == 0) {
            if (store_entry_is_full(store)) {
                ret_result->status = STATE_POSTPONED;
                return 0;
            }
            store->entry_work += RANGES_WORK;
            const int error = ranges_open(ranges, command);
            if (error != 0) {
                return error;
            }
        }
        const int error = check(store, ranges, &op, ret_result);
        if (store_tolerates(store, error) && !store->replays) {
            ret_result->status = STATE_HIDDEN;
        } else if (error != 0) {
            return error;
        }
        if (ret_result->status != 0) {
            ret_result->refused_at = (uint32_t)i;
            return 0;
        }
        deletes = deletes || op.type == COMMAND_OP_DELETE || op.type == COMMAND_OP_DELETE_RANGE;
    }
    ret_result->present = 0;
    assert(!store->taken); /* The checks have changed nothing */
    if (store->is_doubtful) {
        (void)store_revision_guess(store);
        /* A retry of this request learns that the result is unknown. */
        ret_result->status = STATE_FORGOTTEN;
        deletes = false;
    }
    if (deletes) {
        ret_result->counts = calloc(command.n_ops, sizeof(*ret_result->counts));
        ret_result->n_counts = command.n_ops;
        if (ret_result->counts == NULL) {
            return TIERS_NO_MEMORY;
        }
    }
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        uint32_t count;
        command_view_next(&command, &op);
        int error = change(store, ranges, &op, &count);
        if (error != 0) {
            return error;
        }
        if (deletes) {
            ret_result->counts[i] = count;
        }
    }
    return 0;
}

int txn_apply(struct store *store, struct command_view command, struct state_result *ret_result)
{
    struct ranges ranges = {0};
    const int error = check_and_change(store, &ranges, command, ret_result);
    assert(ret_result->status == 0 || !store->taken ||
           store->is_doubtful); /* A refusal changes nothing */
    free(ranges.pieces);
    return error;
}
