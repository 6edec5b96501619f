/* Creates and ends leases, and deletes expired keys. Rows in the system space list the keys of each
 * lease, and the keys by expiry time (see store.h).
 *
 * Ending a lease takes these steps:
 *
 * 1. Collect its keys, up to the limits of one command.
 * 2. Delete or unlock each key.
 * 3. Delete the lease. If keys remain, mark the lease with STATE_LEASE_ENDS instead. The leader
 *    then repeats the command for the next *part* of the keys.
 *
 * Damaged data is fatal, except on the sole member of a cluster. That node skips the rows and keys
 * that are *hidden*, which means unreadable because of damage.
 */
#include "state/machine/lease.h"

#include "base/bytes.h"
#include "base/number.h"
#include "state/machine/session.h"

#include <assert.h>
#include <string.h>

/* Size of the fixed part of a lease's row: u64 ttl_ms, u64 left_ms, u64 enum command_lease, all
 * little-endian. */
#define ROW_BYTES 24

static uint64_t row_number(const void *key)
{
    return bytes_big_endian_get((const char *)key + 1, 8);
}

/* Calls `visit` for the rows of one type whose numbers are in [first, end). An `end` of 0 means no
 * upper bound. */
static int rows_scan(struct store *store, enum store_row row, uint64_t first, uint64_t end,
                     int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    struct store_head from = store_head_of(row, first);
    struct store_head to = store_head_of(end != 0 ? row : (enum store_row)(row + 1), end);
    return tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, from.bytes, sizeof(from.bytes), to.bytes,
                      end != 0 ? sizeof(to.bytes) : 1, visit, context);
}

struct key_rows {
    int (*visit)(void *context, const struct tiers_row *row); /* NULL: skip one row, then stop */
    void *context;
    unsigned char from[STORE_ROW_KEY_BYTES + 1]; /* Where to resume: just after the last row seen */
    size_t from_len;
};

static int key_row_visit(void *context, const struct tiers_row *row)
{
    struct key_rows *scan = context;
    memset(scan->from, 0, sizeof(scan->from));
    memcpy(scan->from, row->key, number_min(row->key_len, STORE_ROW_KEY_BYTES));
    scan->from_len = sizeof(scan->from);
    if (scan->visit == NULL) {
        return 1;
    }
    return scan->visit(scan->context, row);
}

/* Like rows_scan, for rows whose value is a user key. A sole member skips rows with a damaged
 * value, so their user keys are not deleted. *ret_has_passed tells whether a row was skipped. */
static int key_rows_scan(struct store *store, enum store_row row, uint64_t first, uint64_t end,
                         int (*visit)(void *context, const struct tiers_row *row), void *context,
                         bool *ret_has_passed)
{
    const struct store_head from = store_head_of(row, first),
                            to = store_head_of(end != 0 ? row : (enum store_row)(row + 1), end);
    const size_t to_len = end != 0 ? sizeof(to.bytes) : 1;
    struct key_rows scan = {.context = context, .from_len = sizeof(from.bytes)};
    memcpy(scan.from, from.bytes, sizeof(from.bytes));
    for (*ret_has_passed = false;; *ret_has_passed = true) {
        const struct key_rows start = scan;
        scan.visit = visit;
        const int error = tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, start.from, start.from_len,
                                     to.bytes, to_len, key_row_visit, &scan);
        const struct key_rows last = scan;
        scan.visit = NULL;
        if (!store_tolerates(store, error) ||
            tiers_scan_keys(store->tiers, TIERS_SPACE_SYSTEM, last.from, last.from_len, to.bytes,
                            to_len, key_row_visit, &scan) != 1) {
            return error;
        }
    }
}

/* ---- Leases ---- */

static void kind_read(uint64_t kind, struct state_lease *lease)
{
    lease->deletes = (kind & COMMAND_LEASE_DELETES) != 0;
    lease->is_session = (kind & COMMAND_LEASE_SESSION) != 0;
    lease->delay_ms = kind >> COMMAND_LEASE_DELAY_SHIFT;
}

static uint64_t kind_of(const struct state_lease *lease)
{
    return (lease->deletes ? COMMAND_LEASE_DELETES : 0u) |
           (lease->is_session ? COMMAND_LEASE_SESSION : 0u) |
           lease->delay_ms << COMMAND_LEASE_DELAY_SHIFT;
}

static int lease_read(const struct tiers_row *row, struct state_lease *ret_lease)
{
    const unsigned char *value = row->value;
    if (row->key_len != sizeof(struct store_head) || row->value_len < ROW_BYTES || value == NULL) {
        return TIERS_CORRUPT;
    }
    *ret_lease = (struct state_lease){.id = row_number(row->key),
                                      .ttl_ms = bytes_little_endian_get(value, 8),
                                      .left_ms = bytes_little_endian_get(value + 8, 8),
                                      .text = value + ROW_BYTES,
                                      .text_len = row->value_len - ROW_BYTES};
    kind_read(bytes_little_endian_get(value + 16, 8), ret_lease);
    return 0;
}

static int row_write(struct store *store, const struct state_lease *lease)
{
    unsigned char value[ROW_BYTES + COMMAND_LEASE_TEXT_MAX];
    bytes_little_endian_put(value, lease->ttl_ms, 8);
    bytes_little_endian_put(value + 8, lease->left_ms, 8);
    bytes_little_endian_put(value + 16, kind_of(lease), 8);
    if (lease->text_len > 0) {
        memcpy(value + ROW_BYTES, lease->text, lease->text_len);
    }
    return store_numbered_put(store, STORE_ROW_LEASE, lease->id, value,
                              ROW_BYTES + lease->text_len);
}

/* The destination to which visit_one copies a lease and the description that its owner gave it. The
 * row's own memory is valid only during the scan. */
struct copy {
    struct state_lease *lease;
    unsigned char *text;
};

static int visit_one(void *context, const struct tiers_row *row)
{
    const struct copy *copy = context;
    int error = lease_read(row, copy->lease);
    if (error != 0) {
        return error;
    }
    if (copy->lease->text_len > COMMAND_LEASE_TEXT_MAX) {
        return TIERS_CORRUPT;
    }
    memcpy(copy->text, copy->lease->text, copy->lease->text_len);
    copy->lease->text = copy->text;
    return 1;
}

int lease_get(struct store *store, uint64_t id, struct state_lease *ret_lease,
              unsigned char text[static COMMAND_LEASE_TEXT_MAX])
{
    struct copy copy = {.lease = ret_lease, .text = text};
    int found = rows_scan(store, STORE_ROW_LEASE, id, id + 1, visit_one, &copy);
    return found == 0 ? TIERS_NOT_FOUND : found > 0 ? 0 : found;
}

struct each {
    state_lease_visit visit;
    void *context;
};

static int visit_each(void *context, const struct tiers_row *row)
{
    const struct each *each = context;
    struct state_lease lease;
    int error = lease_read(row, &lease);
    if (error != 0) {
        return error;
    }
    return each->visit(each->context, &lease);
}

int lease_each(struct store *store, state_lease_visit visit, void *context)
{
    return rows_scan(store, STORE_ROW_LEASE, 0, 0, visit_each,
                     &(struct each){.visit = visit, .context = context});
}

int lease_set(struct store *store, const struct command_op *op, struct state_lease *ret_lease,
              int *ret_status)
{
    bool exists;
    *ret_lease = (struct state_lease){.id = command_id_decode(op->key),
                                      .ttl_ms = op->flags,
                                      .left_ms = op->flags,
                                      .text = op->value,
                                      .text_len = op->value_len};
    kind_read(op->expires_ms, ret_lease);
    int error = store_lease_exists(store, ret_lease->id, &exists);
    *ret_status = exists ? STATE_LEASE_EXISTS : 0;
    if (error != 0 || exists) {
        return error;
    }
    if (ret_lease->is_session) {
        (void)store_revision(store);
    }
    error = store_bind(store);
    if (error != 0) {
        return error;
    }
    return row_write(store, ret_lease);
}

int lease_left(struct store *store, const struct command_op *op, struct state_lease *ret_lease,
               int *ret_status)
{
    unsigned char text[COMMAND_LEASE_TEXT_MAX];
    int error = lease_get(store, command_id_decode(op->key), ret_lease, text);
    *ret_status = error == TIERS_NOT_FOUND ? STATE_NO_LEASE : 0;
    if (error != 0) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    if (store->ends_are_final && ret_lease->left_ms == STATE_LEASE_ENDS) {
        /* A renewal was on its way when a client revoked the lease. */
        *ret_lease = (struct state_lease){0};
        *ret_status = STATE_NO_LEASE;
        return 0;
    }
    ret_lease->left_ms = op->flags;
    error = row_write(store, ret_lease);
    ret_lease->text = NULL;
    ret_lease->text_len = 0;
    return error;
}

/* ---- The keys of a lease ---- */

struct key_each {
    state_key_visit visit;
    void *context;
};

static int visit_key(void *context, const struct tiers_row *row)
{
    const struct key_each *each = context;
    if (row->value == NULL) {
        return TIERS_CORRUPT;
    }
    return each->visit(each->context, row->value, row->value_len);
}

int lease_keys(struct store *store, uint64_t id, state_key_visit visit, void *context)
{
    return rows_scan(store, STORE_ROW_LEASE_KEY, id, id + 1, visit_key,
                     &(struct key_each){.visit = visit, .context = context});
}

void lease_keys_announce(struct tiers_preload *preload, uint64_t id, uint32_t keys_max)
{
    const struct store_head from = store_head_of(STORE_ROW_LEASE_KEY, id);
    unsigned char to[STORE_ROW_KEY_BYTES + 1];
    memset(to, 0xff, sizeof(to));
    memcpy(to, from.bytes, sizeof(from.bytes));
    (void)tiers_preload_range(preload, TIERS_SPACE_SYSTEM, from.bytes, sizeof(from.bytes), to,
                              sizeof(to), keys_max);
}

/* A lease with too many keys is ended by several commands. This limits the total length of the keys
 * that each of them handles, from cluster version 2 on. These keys are scattered over the index,
 * and the engine holds a page for each key until the log entry's changes are flushed. */
#define PART_BYTES (1u << 20)
/* If the keys of a lease are on average longer than this, the lease ends in one command only if
 * their total length is at most 4 * PART_BYTES. */
#define LONG_KEY_BYTES (COMMAND_DELETED_BYTES_MAX / COMMAND_RANGE_KEYS_MAX)

struct ending {
    struct store_keys keys;
    size_t n_max, bytes, bytes_max;
};

static int key_collect(void *context, const void *key, size_t key_len)
{
    struct ending *ending = context;
    if (ending->keys.n == ending->n_max || ending->bytes + key_len > ending->bytes_max) {
        return 1;
    }
    ending->bytes += key_len;
    return store_keys_add(&ending->keys, key, key_len);
}

static int keys_collect_up_to(struct store *store, uint64_t id, size_t bytes_max,
                              struct ending *ret_ending)
{
    *ret_ending = (struct ending){.n_max = COMMAND_RANGE_KEYS_MAX, .bytes_max = SIZE_MAX};
    if (store->has_limits) {
        ret_ending->n_max -= store->n_ended;
        ret_ending->bytes_max = bytes_max > store->ended_bytes ? bytes_max - store->ended_bytes : 0;
    }
    bool has_passed;
    const int more = key_rows_scan(store, STORE_ROW_LEASE_KEY, id, id + 1, visit_key,
                                   &(struct key_each){key_collect, ret_ending}, &has_passed);
    if (has_passed) {
        /* A damaged row was skipped, so one of the lease's keys is unknown. If the log is being
         * replayed after a restart, the first execution of this command probably deleted that key,
         * and incremented the store's revision. So increment it now too. */
        (void)store_revision_guess(store);
    }
    return more;
}

/* Collects the keys of the lease that the current command will delete or unlock, and counts them
 * towards the limit on the work of one log entry. Returns 0 if these are all its keys, 1 if more
 * remain, or a TIERS_ code. */
static int keys_collect(struct store *store, const struct state_lease *lease,
                        struct ending *ret_ending)
{
    const bool has_begun = lease->left_ms == STATE_LEASE_ENDS;
    int more = keys_collect_up_to(store, lease->id,
                                  has_begun ? PART_BYTES : COMMAND_DELETED_BYTES_MAX, ret_ending);
    const bool are_long = ret_ending->bytes > 4 * PART_BYTES &&
                          ret_ending->bytes > ret_ending->keys.n * LONG_KEY_BYTES;
    if (more >= 0 && store->has_limits &&
        (are_long || (more > 0 && ret_ending->bytes > PART_BYTES))) {
        store_keys_free(&ret_ending->keys);
        more = keys_collect_up_to(store, lease->id, PART_BYTES, ret_ending);
    }
    store->n_ended += ret_ending->keys.n;
    store->ended_bytes += ret_ending->bytes;
    store->entry_work += ret_ending->keys.n + ret_ending->bytes / STORE_WORK_BYTES;
    assert(!store->has_limits || store->n_ended <= COMMAND_RANGE_KEYS_MAX);
    return more;
}

/* Deletes or unlocks one key of a lease that ends. If the lease holds the key's lock and has a lock
 * delay, starts that delay, during which nobody can acquire the lock. */
static int key_end(struct store *store, const struct state_lease *lease, const void *key,
                   size_t key_len)
{
    struct tiers_meta meta;
    struct tiers_claims claims = {0};
    int error = tiers_lookup(store->tiers, TIERS_SPACE_USER, key, key_len, &meta, &claims);
    bool holds = claims.holder == lease->id;
    if (store_tolerates(store, error)) {
        /* The key is unreadable. Do not delete it, because the lease may only have locked it. */
        (void)store_revision_guess(store);
        error = TIERS_NOT_FOUND;
    }
    if (error == TIERS_NOT_FOUND) {
        return store_unlist(store, STORE_ROW_LEASE_KEY, lease->id, key, key_len);
    }
    if (error != 0) {
        return error;
    }
    if (holds && lease->delay_ms > 0) {
        error = session_delay_begin(store, key, key_len, lease->delay_ms);
        if (error != 0) {
            return error;
        }
    }
    if (claims.lease == lease->id || (holds && lease->deletes)) {
        return store_discard(store, key, key_len);
    }
    /* The key stays, and its lock counts as free once the lease is gone. If the lease is a Consul
     * session, list the key as an "orphan": it still names the session as its holder, so the leader
     * must rewrite it later. */
    if (holds && lease->is_session) {
        error = store_list(store, STORE_ROW_ORPHAN, lease->id, key, key_len);
        if (error != 0) {
            return error;
        }
    }
    return store_unlist(store, STORE_ROW_LEASE_KEY, lease->id, key, key_len);
}

int lease_end(struct store *store, uint64_t id, struct state_lease *ret_lease, int *ret_status)
{
    struct state_lease lease;
    struct ending ending;
    unsigned char text[COMMAND_LEASE_TEXT_MAX];
    int error = lease_get(store, id, &lease, text);
    *ret_status = 0;
    if (error == TIERS_NOT_FOUND) {
        bool has_orphans;
        error = session_has_orphans(store, id, &has_orphans);
        *ret_lease = (struct state_lease){.id = id};
        *ret_status = has_orphans ? STATE_MORE : STATE_NO_LEASE;
        return error;
    }
    if (error == 0 && lease.is_session) {
        (void)store_revision(store);
        error = session_delays_sweep(store);
    }
    if (error != 0) {
        return error;
    }
    const int more = keys_collect(store, &lease, &ending);
    error = more < 0 ? more : 0;
    for (struct tiers_key key = {0}; error == 0 && store_keys_next(&ending.keys, &key);) {
        error = key_end(store, &lease, key.bytes, key.len);
    }
    store_keys_free(&ending.keys);
    *ret_lease = (struct state_lease){
        .id = id, .is_session = lease.is_session, .left_ms = more > 0 ? STATE_LEASE_ENDS : 0};
    if (error != 0) {
        return error;
    }
    if (more > 0) {
        *ret_status = STATE_MORE;
        lease.left_ms = STATE_LEASE_ENDS;
        return row_write(store, &lease);
    }
    return store_numbered_delete(store, STORE_ROW_LEASE, id);
}

/* ---- Keys with an expiry time ---- */

/* Used in place of the mod_revision when a row of the expiry index has no matching key. Either
 * damage has made the key unreadable, or the key was overwritten while it was unreadable, which
 * leaves its old expiry row behind. */
#define REVISION_UNKNOWN UINT64_MAX

struct expiring {
    struct store_keys keys; /* Pairs of elements: the expiry time, then the key */
    size_t n_max;
    uint64_t until_ms;
    uint64_t first_ms; /* The earliest expiry time of any key, even if it is after until_ms */
};

static int visit_expiring(void *context, const struct tiers_row *row)
{
    struct expiring *expiring = context;
    uint64_t expires_ms = row_number(row->key);
    if (row->value == NULL) {
        return TIERS_CORRUPT;
    }
    if (expiring->first_ms == UINT64_MAX) {
        expiring->first_ms = expires_ms;
    }
    if (expires_ms > expiring->until_ms || expiring->keys.n >= 2 * expiring->n_max) {
        return 1;
    }
    int error = store_keys_add(&expiring->keys, &expires_ms, sizeof(expires_ms));
    if (error != 0) {
        return error;
    }
    return store_keys_add(&expiring->keys, row->value, row->value_len);
}

int lease_expiring(struct store *store, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context)
{
    struct expiring expiring = {.n_max = n_max, .until_ms = until_ms, .first_ms = UINT64_MAX};
    bool has_passed;
    int error =
        key_rows_scan(store, STORE_ROW_EXPIRES, 0, 0, visit_expiring, &expiring, &has_passed);
    if (error < 0) {
        goto done;
    }
    error = 0; /* A positive result only means that visit_expiring stopped the scan */
    assert(expiring.keys.n % 2 == 0);
    store->expires_first_ms = expiring.first_ms;
    for (struct tiers_key cursor = {0}; error == 0 && store_keys_next(&expiring.keys, &cursor);) {
        uint64_t expires_ms;
        struct tiers_meta meta;
        memcpy(&expires_ms, cursor.bytes, sizeof(expires_ms));
        (void)store_keys_next(&expiring.keys, &cursor);
        const struct tiers_key key = cursor;
        error = tiers_lookup_meta(store->tiers, TIERS_SPACE_USER, key.bytes, key.len, &meta);
        if (error == 0 && meta.expires_ms == expires_ms) {
            error = visit(context, key.bytes, key.len, meta.mod_revision, expires_ms);
        } else if (error == 0 || error == TIERS_NOT_FOUND || store_tolerates(store, error)) {
            error = visit(context, key.bytes, key.len, REVISION_UNKNOWN, expires_ms);
        }
    }
done:
    store_keys_free(&expiring.keys);
    return error;
}

int lease_expire(struct store *store, struct command_view *command)
{
    int error = 0;
    for (struct command_op op; error == 0 && command_view_take(command, &op);) {
        struct tiers_meta meta = {0};
        error = tiers_lookup_meta(store->tiers, TIERS_SPACE_USER, op.key, op.key_len, &meta);
        const bool is_hidden = store_tolerates(store, error);
        const bool is_shifted =
            error == 0 && meta.expires_ms == op.expires_ms &&
            replay_doubts_may_reach(&store->doubts, meta.mod_revision, op.flags);
        if (is_shifted) {
            (void)store_revision_guess(store);
        }
        if (is_hidden || is_shifted || (error == 0 && meta.mod_revision == op.flags)) {
            error = store_discard(store, op.key, op.key_len);
        }
        /* A missing key is no error. A key with another revision was rewritten, so it stays. */
        if (error == TIERS_NOT_FOUND) {
            error = 0;
        }
        if (error == 0 &&
            (is_hidden || (op.flags == REVISION_UNKNOWN && meta.expires_ms != op.expires_ms))) {
            error = store_unlist(store, STORE_ROW_EXPIRES, op.expires_ms, op.key, op.key_len);
        }
    }
    return error;
}
