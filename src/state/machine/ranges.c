/* Checks and deletes the key ranges of one transaction.
 *
 * 1. ranges_open cuts the key space at all range bounds, into disjoint *pieces*.
 * 2. ranges_check scans each piece in a range once, and checks the limits and the transaction's
 *    conditions on ranges (*guards*). It may refuse the transaction.
 * 3. ranges_delete scans the pieces that may have keys again, and deletes those keys.
 *
 * A scan also has to skip deleted keys that are not yet flushed. Their number differs between
 * nodes, and all nodes must refuse the same transactions, so no limit may count them. To bound that
 * cost, no piece is scanned more often than necessary.
 */
#include "state/machine/ranges.h"

#include "base/key.h"
#include "state/machine/state.h"
#include "tiers/repair.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define REFILLS_MAX 64

/* An interval of the key space: from `key` up to, but excluding, the `key` of the next piece. */
struct piece {
    const void *key;
    size_t key_len;
    size_t n;        /* Number of keys in the piece before the transaction */
    size_t bytes;    /* Total length of those keys */
    uint64_t newest; /* Highest mod_revision among those keys */
    bool is_scanned;
    /* The operations checked so far delete the piece (is_deleted), and then put a key into it again
     * (is_refilled). */
    bool is_deleted, is_refilled;
    bool has_keys; /* The piece may contain keys after the changes applied so far */
};

/* ---- Cutting the key space into pieces at the range bounds ---- */

static int pieces_compare(const void *a, const void *b)
{
    const struct piece *x = a, *y = b;
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

int ranges_open(struct ranges *ranges, struct command_view command)
{
    assert(ranges->n == 0);
    struct piece *pieces = calloc(1 + 2 * (size_t)command.n_ops, sizeof(*pieces));
    size_t n = 1; /* The first piece begins before all keys */
    if (pieces == NULL) {
        return TIERS_NO_MEMORY;
    }
    for (struct command_op op; command_view_take(&command, &op);) {
        if (ranges_has(&op)) {
            pieces[n++] = (struct piece){.key = op.key, .key_len = op.key_len};
            pieces[n++] = (struct piece){.key = op.value, .key_len = op.value_len};
        }
    }
    qsort(pieces, n, sizeof(*pieces), pieces_compare);
    *ranges = (struct ranges){.pieces = pieces, .n = 1};
    for (size_t i = 1; i < n; i++) {
        if (pieces_compare(&pieces[ranges->n - 1], &pieces[i]) != 0) {
            pieces[ranges->n++] = pieces[i];
        }
    }
    return 0;
}

/* The piece that contains the key. */
static struct piece *piece_find(const struct ranges *ranges, const void *key, size_t key_len)
{
    assert(ranges->n > 0);
    const struct piece wanted = {.key = key, .key_len = key_len};
    size_t low = 0, high = ranges->n;
    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        *(pieces_compare(&ranges->pieces[middle], &wanted) <= 0 ? &low : &high) = middle;
    }
    return &ranges->pieces[low];
}

/* Returns the first piece after the operation's range, or the end of the array. */
static const struct piece *piece_behind(const struct ranges *ranges, const struct command_op *op)
{
    return op->value_len > 0 ? piece_find(ranges, op->value, op->value_len)
                             : ranges->pieces + ranges->n;
}

static int piece_scan(const struct ranges *ranges, const struct store *store,
                      const struct piece *piece,
                      int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    const bool is_last = piece + 1 == ranges->pieces + ranges->n;
    static const struct piece none;
    const struct piece end = is_last ? none : piece[1];
    int error;
    if (store->is_doubtful) {
        error = tiers_scan_readable(store->tiers, piece->key, piece->key_len, end.key, end.key_len,
                                    visit, context);
    } else {
        error = tiers_scan_keys(store->tiers, TIERS_SPACE_USER, piece->key, piece->key_len, end.key,
                                end.key_len, visit, context);
    }
    return error < 0 ? error : 0;
}

/* ---- Checking the limits and the conditions on ranges ---- */

static int key_count(void *context, const struct tiers_row *row)
{
    struct piece *piece = context;
    piece->newest = row->meta.mod_revision > piece->newest ? row->meta.mod_revision : piece->newest;
    piece->bytes += row->key_len;
    return ++piece->n > COMMAND_RANGE_KEYS_MAX;
}

/* Counts the keys of a piece, unless that was done before, and adds them to the transaction's
 * totals. If a replay of the log meets a damaged index, counts only the readable keys, and sets
 * store->is_doubtful: the command's original result is then unknown. */
static int piece_check(struct ranges *ranges, struct store *store, struct piece *piece,
                       bool deletes)
{
    int error = 0;
    if (!piece->is_scanned) {
        store->is_doubtful |= store_may_have_lost(store, 0);
        error = piece_scan(ranges, store, piece, key_count, piece);
        if (store_tolerates(store, error) && store->replays && !store->is_doubtful) {
            store->is_doubtful = true;
            piece->n = piece->bytes = 0;
            error = piece_scan(ranges, store, piece, key_count, piece);
        }
        piece->is_scanned = true;
        piece->has_keys = piece->n > 0;
        ranges->n_scanned += piece->n;
        store->entry_work += 1 + piece->n;
    }
    if (deletes) {
        if (!piece->is_deleted) {
            ranges->n_deleted += piece->n;
            ranges->deleted_bytes += piece->bytes;
            store->entry_work += piece->bytes / STORE_WORK_BYTES;
        }
        ranges->n_refills += piece->is_refilled;
        piece->is_deleted = true;
        piece->is_refilled = false;
    }
    return error;
}

static bool are_too_many(const struct ranges *ranges, const struct store *store)
{
    return store->has_limits &&
           (ranges->n_deleted > COMMAND_RANGE_KEYS_MAX ||
            ranges->deleted_bytes > COMMAND_DELETED_BYTES_MAX ||
            ranges->n_scanned > COMMAND_SCANNED_KEYS_MAX || ranges->n_refills > REFILLS_MAX);
}

int ranges_check(struct ranges *ranges, struct store *store, const struct command_op *op,
                 int *ret_status)
{
    struct piece *piece = piece_find(ranges, op->key, op->key_len);
    if (!ranges_has(op)) {
        piece->is_refilled = piece->is_deleted;
        return 0;
    }
    size_t n = 0;
    uint64_t newest = 0;
    for (const struct piece *behind = piece_behind(ranges, op); piece < behind; piece++) {
        const int error = piece_check(ranges, store, piece, op->type == COMMAND_OP_DELETE_RANGE);
        n += piece->n;
        newest = piece->newest > newest ? piece->newest : newest;
        if (error != 0 || n > COMMAND_RANGE_KEYS_MAX || are_too_many(ranges, store)) {
            *ret_status = STATE_TOO_MANY;
            return error;
        }
    }
    if (op->type != COMMAND_OP_GUARD_RANGE || store->is_doubtful) {
        return 0;
    }
    const bool has_number = op->flags == COMMAND_ANY_NUMBER || op->flags == n;
    store->is_doubtful =
        has_number && replay_doubts_may_reach(&store->doubts, newest, op->expires_ms);
    if (!store->is_doubtful && (!has_number || newest > op->expires_ms)) {
        *ret_status = STATE_REFUSED;
    }
    return 0;
}

/* ---- Deleting the keys of ranges ---- */

void ranges_put(struct ranges *ranges, const struct command_op *op)
{
    piece_find(ranges, op->key, op->key_len)->has_keys = true;
}

static int key_collect(void *context, const struct tiers_row *row)
{
    return store_keys_add(context, row->key, row->key_len);
}

int ranges_delete(struct ranges *ranges, struct store *store, const struct command_op *op,
                  uint32_t *ret_count)
{
    struct store_keys keys = {0};
    struct piece *piece = piece_find(ranges, op->key, op->key_len);
    int error = 0;
    for (const struct piece *behind = piece_behind(ranges, op); piece < behind && error == 0;
         piece++) {
        assert(piece->is_scanned && piece->is_deleted); /* ranges_check has seen the piece */
        if (piece->has_keys) {
            error = piece_scan(ranges, store, piece, key_collect, &keys);
        }
        piece->has_keys = false;
    }
    for (struct tiers_key key = {0}; error == 0 && store_keys_next(&keys, &key);) {
        error = store_discard(store, key.bytes, key.len);
    }
    *ret_count = (uint32_t)keys.n;
    store_keys_free(&keys);
    return error;
}
