/* Flushing: makes dirty records durable in the warm tier. Runs on the mover thread.
 *
 * The unit of flushing is a *generation*: the records of consecutive log entries. A flush takes the
 * oldest generation. One transaction writes its records in key order, the replaced versions that
 * the history needs (kept/mover_kept.h), and its log position. After the commit, the flush marks the
 * records clean in the hot tier, and releases the generation.
 *
 * Failures: without space or memory the transaction is aborted, and everything stays dirty. Writes
 * must wait, and the flush is retried after a pause. Any other failure (a failed fsync, a damaged
 * index) stops the engine.
 */
#include "base/prefetch.h"
#include "hot/entry.h"
#include "mover/private.h"
#include "repair/damage.h"

#define RETRY_MS 250
/* How many records ahead the flush prefetches into the CPU cache. */
#define PREFETCH_DISTANCE 4
/* If the index is larger than memory, its pages are read ahead for this many records at once. */
#define FETCH_DISTANCE 256
/* Flushes leave 1/RESERVE_SHARE of the LMDB map free, up to RESERVE_BYTES_MAX. Demotion needs free
 * pages for the transactions that make room. */
#define RESERVE_SHARE     8
#define RESERVE_BYTES_MAX (64ull << 20)

/* What one flush has written or lost, for the bookkeeping after its commit. */
struct flushed {
    /* Some flushed record marks its key as unreadable (tiers_hide). The background check of the
     * index must then find that key, and list it for repair. */
    bool hides_keys;
    uint64_t keys;
    uint64_t bytes; /* Total size of keys and values */
    uint64_t kept_lost;
};

/* Prefetches the headers and keys of TIERS_PREFETCH_MAX records, beginning at `from`. The records
 * are scattered in memory, and prefetching them together overlaps their TLB misses. */
static void records_prefetch(const struct dirty_generation *generation, size_t from)
{
    for (size_t i = from; i < generation->n && i < from + TIERS_PREFETCH_MAX; i++) {
        prefetch_line(generation->records[i]);
        prefetch_line(generation->records[i]->bytes);
    }
}

/* Prefetches all of record `i`. Reads the record's header, which records_prefetch should have
 * fetched earlier. */
static void record_prefetch_rest(const struct dirty_generation *generation, size_t i)
{
    if (i < generation->n) {
        const struct tiers_record *record = generation->records[i];
        prefetch_bytes(hot_entry_of(record), record->charge - RECORD_ALLOCATION_OVERHEAD_BYTES);
    }
}

static int records_flush(struct warm_write *write, const struct dirty_generation *generation,
                         bool fetches, struct flushed *flushed)
{
    int error = 0;
    for (size_t i = 0; i < generation->n && error == 0; i++) {
        const struct tiers_record *record = generation->records[i];
        /* Request the index pages for the next records together, so that the SSD reads them in
         * parallel. */
        if (fetches && i % FETCH_DISTANCE == 0) {
            for (size_t k = i; k < generation->n && k < i + FETCH_DISTANCE; k++) {
                warm_flush_fetch(write, generation->records[k]);
            }
        }
        if (i % TIERS_PREFETCH_MAX == 0) {
            records_prefetch(generation, i + TIERS_PREFETCH_MAX);
        }
        record_prefetch_rest(generation, i + PREFETCH_DISTANCE);
        error = warm_flush_record(write, record);
        flushed->keys++;
        flushed->hides_keys |= tiers_record_is_hidden(record);
        flushed->bytes += record->key_len + record->value_len;
    }
    return error;
}

static bool map_has_room(struct tiers *tiers)
{
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    uint64_t reserve = usage.map_bytes / RESERVE_SHARE;
    if (reserve > RESERVE_BYTES_MAX) {
        reserve = RESERVE_BYTES_MAX;
    }
    return usage.used_bytes + reserve < usage.map_bytes;
}

static int generation_write(struct tiers *tiers, struct dirty_generation *generation,
                            struct flushed *flushed)
{
    struct warm_write *write = NULL;
    dirty_sort(generation);
    if (!map_has_room(tiers)) {
        return TIERS_NO_SPACE;
    }
    int error = warm_write_begin(tiers->warm, &write);
    if (error) {
        return error;
    }
    warm_write_cause_set(write, WARM_CAUSE_FLUSH);
    error = records_flush(write, generation, !residency_assumed(&tiers->residency), flushed);
    if (error) {
        goto done;
    }
    error = mover_kept_flush(tiers, write, generation->position.index, &flushed->kept_lost);
    if (error) {
        goto done;
    }
    error = warm_set_position(write, &generation->position);

done:
    return warm_write_end(write, error);
}

/* Marks the records clean, in small batches that fit into the processor's cache. */
static void generation_clean(struct tiers *tiers, const struct dirty_generation *generation)
{
    uint64_t hashes[TIERS_PREFETCH_MAX];
    size_t n;

    for (size_t from = 0; from < generation->n; from += n) {
        n = generation->n - from;
        if (n > TIERS_PREFETCH_MAX) {
            n = TIERS_PREFETCH_MAX;
        }
        for (size_t i = 0; i < n; i++) {
            const struct tiers_record *record = generation->records[from + i];
            hashes[i] = hot_entry_of(record)->node.key_hash;
            heat_prefetch(tiers->heat, hashes[i]);
        }
        hot_prefetch(tiers->hot, hashes, n);
        records_prefetch(generation, from + n);
        for (size_t i = 0; i < n; i++) {
            hot_clean(tiers->hot, hashes[i], generation->records[from + i],
                      engine_seldom(tiers, heat_estimate(tiers->heat, hashes[i])));
        }
    }
}

/* Finishes a flush after its commit: unpins the records in the hot tier, releases the generation,
 * and publishes the durable position. A newer dirty version of a key stays pinned. */
static void generation_done(struct tiers *tiers, struct dirty_generation *generation,
                            const struct flushed *flushed)
{
    const struct tiers_position position = generation->position;
    mover_kept_flushed(tiers, position.index, flushed->kept_lost);
    generation_clean(tiers, generation);
    dirty_done(tiers->dirty, generation);
    if (flushed->hides_keys || (warm_is_inexact(tiers->warm) && !tiers_index_is_damaged(tiers))) {
        damage_index_note(tiers);
    }
    engine_count(&tiers->counters.flushes, 1);
    engine_count(&tiers->counters.flushed_keys, flushed->keys);
    engine_count(&tiers->counters.flushed_bytes, flushed->bytes);
    engine_durable(tiers, &position);
}

static void flush_failed(struct mover *mover, int error)
{
    struct tiers *tiers = mover->tiers;
    if (error != TIERS_NO_SPACE && error != TIERS_NO_MEMORY) {
        engine_fail(tiers, error, "a flush to the warm tier failed");
        return;
    }
    mover->flushes.retry_ms = engine_now_ms(tiers) + RETRY_MS;
    if (!atomic_exchange(&tiers->no_space, true)) {
        engine_event(tiers, TIERS_EVENT_ERROR, "flush_paused",
                     "the warm tier takes no writes (%s); nothing is lost, writes wait",
                     tiers_strerror(error));
    }
}

static void flush_succeeded(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    mover->flushes.last_ms = engine_now_ms(tiers);
    mover->flushes.retry_ms = 0;
    if (atomic_exchange(&tiers->no_space, false)) {
        engine_event(tiers, TIERS_EVENT_INFO, "flush_resumed", "the warm tier takes writes again");
    }
}

void mover_flush_open(struct mover *mover)
{
    mover->flushes.last_ms = engine_now_ms(mover->tiers);
}

int mover_flush_run(struct mover *mover, bool force)
{
    struct tiers *tiers = mover->tiers;
    if (atomic_load(&tiers->stopped) != 0) {
        return TIERS_STOPPED;
    }
    struct tiers_position goal;
    struct tiers_position durable;
    tiers_position_applied(tiers, &goal);
    /* Close the generation that takes new writes, if that is due or forced, so that it can be
     * flushed. If that fails, still flush the generations that were closed earlier. */
    int closing = engine_freeze(tiers, force);
    for (struct dirty_generation *generation; (generation = dirty_oldest(tiers->dirty)) != NULL;) {
        struct flushed flushed = {0};
        mover_merge_catch_up(mover, generation->bytes);
        int error = TIERS_STOPPED;
        if (atomic_load(&tiers->stopped) == 0) {
            error = generation_write(tiers, generation, &flushed);
        }
        if (error) {
            flush_failed(mover, error);
            return atomic_load(&tiers->stopped) != 0 ? TIERS_STOPPED : error;
        }
        generation_done(tiers, generation, &flushed);
        flush_succeeded(mover);
        /* Stop at the position that was applied when this call began. Otherwise writes that outrun
         * the disk would keep the mover in this loop for ever. */
        tiers_position_durable(tiers, &durable);
        if (!force || durable.index >= goal.index) {
            break;
        }
    }
    return closing;
}

bool mover_flush_due(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    uint64_t now_ms = engine_now_ms(tiers);
    struct tiers_position applied;
    struct tiers_position durable;
    if (atomic_load(&tiers->stopped) != 0 || now_ms < mover->flushes.retry_ms) {
        return false;
    }
    if (dirty_oldest(tiers->dirty) != NULL) {
        return true;
    }
    /* The oldest generation lies beyond the log index up to which tiers_flush_limit allows flushes.
     * Closing another generation would not help, and would only lead to many small flushes later.
     */
    if (dirty_held_back(tiers->dirty)) {
        return false;
    }
    /* Ignore the flush interval if writes are blocked, or tiers_flush_soon was called. */
    bool urgent = mover_flush_urgent(mover);
    tiers_position_applied(tiers, &applied);
    tiers_position_durable(tiers, &durable);
    if (applied.index == durable.index) {
        return false;
    }
    if (!urgent && now_ms - mover->flushes.last_ms < tiers->options.flush_interval_ms) {
        return false;
    }
    /* Close the generation that takes new writes, so that it can be flushed. That happens if it is
     * old enough, or if it has no records and only the applied log index has advanced. After a
     * failure the generation stays open, and the next step tries again. */
    (void)engine_freeze(tiers, urgent);
    return dirty_oldest(tiers->dirty) != NULL;
}
