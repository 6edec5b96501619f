/* Remembers the recent moves of keys in bounded memory: see warm/moves.h.
 *
 * There are two records. Both may report a move that has not happened, but neither misses one. So a
 * key is spared if either of them says so.
 *
 * - The *slots*, indexed by the hash of a key, have the last transaction that has moved any of
 *   their keys. They answer in one step, and for summaries of any age. But a second of busy
 *   demotion changes most of them.
 * - The *batches* have the key range and the Bloom filter of each recent transaction with moves.
 *   Demotion goes in key order, so a key lies in the range of few batches. The filter tells the
 *   keys of a wide batch, such as a promotion, from the others.
 *
 * The notes of an aborted transaction stay. The next transaction has the same id, so they look like
 * moves of that one, and cost only look-ups.
 */
#include "warm/moves.h"

#include "base/number.h"
#include "warm/filter.h"
#include "warm/private.h"

#include <string.h>

#define SLOTS (1u << 18)
/* Beyond either limit the oldest batch is forgotten, and only the slots answer for earlier
 * summaries. The filters cover a million moves. */
#define BATCHES_MAX      512
#define FILTER_BYTES_MAX (2u << 20)
/* A range is compared by this many bytes of a key, padded with zeros. That can only widen it. */
#define BOUND_BYTES 48

struct bound {
    unsigned char bytes[BOUND_BYTES];
};

struct batch {
    uint32_t transaction;
    struct bound first, last;
    struct warm_filter *filter; /* That of the transaction's run. NULL: it has made no run */
};

struct warm_moves {
    uint32_t slots[SLOTS];
    struct batch open; /* The range of the transaction that is under way */
    /* A ring of the batches with the serial numbers [begin, end). */
    struct batch batches[BATCHES_MAX];
    uint64_t begin, end;
    uint32_t forgotten; /* The transaction of the batch before `begin`, if there was one */
    size_t filter_bytes;
};

/* Compares the low bits of two transaction ids, which may have wrapped around. */
static bool is_after(uint32_t transaction, uint32_t other)
{
    return other - transaction >= UINT32_MAX / 2;
}

static struct bound bound_of(const MDB_val *key)
{
    struct bound bound = {0};
    memcpy(bound.bytes, key->mv_data, number_min(key->mv_size, BOUND_BYTES));
    return bound;
}

static size_t filter_bytes(const struct warm_filter *filter)
{
    return filter != NULL ? filter->n_words * sizeof(filter->words[0]) : 0;
}

int warm_moves_note(struct warm_write *write, const MDB_val *key)
{
    struct warm *warm = write->view.warm;
    if (warm->moves == NULL && (warm->moves = calloc(1, sizeof(*warm->moves))) == NULL) {
        return TIERS_NO_MEMORY;
    }
    struct batch *open = &warm->moves->open;
    open->last = bound_of(key);
    if (!write->has_moves) {
        write->has_moves = true;
        open->transaction = (uint32_t)mdb_txn_id(write->view.txn);
        open->first = open->last;
    }
    warm->moves->slots[warm_filter_hash(key) % SLOTS] = open->transaction;
    return 0;
}

static void oldest_forget(struct warm_moves *moves)
{
    const struct batch *oldest = &moves->batches[moves->begin++ % BATCHES_MAX];
    moves->forgotten = oldest->transaction;
    moves->filter_bytes -= filter_bytes(oldest->filter);
    warm_filter_release(oldest->filter);
}

void warm_moves_end(struct warm_write *write)
{
    struct warm_moves *moves = write->view.warm->moves;
    if (!write->has_moves) {
        return;
    }
    if (moves->end - moves->begin == BATCHES_MAX) {
        oldest_forget(moves);
    }
    struct batch *batch = &moves->batches[moves->end++ % BATCHES_MAX];
    *batch = moves->open;
    batch->filter = write->run.filter;
    if (batch->filter != NULL) {
        atomic_fetch_add(&batch->filter->references, 1);
    }
    moves->filter_bytes += filter_bytes(batch->filter);
    while (moves->filter_bytes > FILTER_BYTES_MAX) {
        oldest_forget(moves);
    }
}

static bool batch_may_have(const struct batch *batch, const struct bound *key, uint64_t hash)
{
    return memcmp(key, &batch->first, BOUND_BYTES) >= 0 &&
           memcmp(key, &batch->last, BOUND_BYTES) <= 0 &&
           (batch->filter == NULL || warm_filter_has(batch->filter, hash));
}

static bool batches_spare(const struct warm_moves *moves, const MDB_val *key, uint64_t hash,
                          uint32_t since)
{
    if (moves->begin > 0 && is_after(moves->forgotten, since)) {
        return false;
    }
    const struct bound bound = bound_of(key);
    for (uint64_t i = moves->end; i > moves->begin; i--) {
        const struct batch *batch = &moves->batches[(i - 1) % BATCHES_MAX];
        if (!is_after(batch->transaction, since)) {
            break;
        }
        if (batch_may_have(batch, &bound, hash)) {
            return false;
        }
    }
    return true;
}

/* A summary lasts as long as its record is in memory, and ids can be compared only within half of
 * their range. So summaries are trusted only for the first 2^31 commits of an open index. */
bool warm_moves_spare(const struct warm *warm, const MDB_val *key, uint32_t since)
{
    const struct warm_moves *moves = warm->moves;
    if (warm->commits >= UINT32_MAX / 2) {
        return false;
    }
    if (moves == NULL) {
        return true;
    }
    const uint64_t hash = warm_filter_hash(key);
    return !is_after(moves->slots[hash % SLOTS], since) || batches_spare(moves, key, hash, since);
}

void warm_moves_free(struct warm_moves *moves)
{
    while (moves != NULL && moves->begin < moves->end) {
        oldest_forget(moves);
    }
    free(moves);
}
