/* Flushing: makes dirty generations durable in the warm tier. Mover thread.
 *
 * The happy path: take the oldest generation. In one transaction write its records in key order, the versions
 * to keep, and its position. Commit, mark the records clean in the hot tier, release the generation.
 *
 * Failures: without space or memory the transaction is gone, and everything stays dirty. Appliers
 * must wait. The flush is repeated after a while. Any other failure (a failed fsync, a damaged index)
 * stops the engine.
 */
#include "base/prefetch.h"
#include "damage.h"
#include "hot/entry.h"
#include "mover/private.h"

#define RETRY_MS 250
/* In records. */
#define PREFETCH_DISTANCE 4
/* The same for the pages of an index that exceeds memory. */
#define FETCH_DISTANCE 256
/* Free space in the map for demotion: it needs pages to free pages. */
#define RESERVE_SHARE     16
#define RESERVE_BYTES_MAX (64ull << 20)

/* Counts of one flush. */
struct flushed {
    bool hides_keys; /* The scrubber must name them */
    uint64_t keys;
    uint64_t bytes; /* Of keys and values */
    uint64_t kept_lost;
};

/* Records lie scattered in memory. Fetches the headers and the keys of a batch that is needed soon. In one burst, their
 * misses of the TLB overlap. */
static void records_prefetch(const struct dirty_generation *generation, size_t from)
{
    for (size_t i = from; i < generation->n && i < from + TIERS_PREFETCH_MAX; i++) {
        prefetch_line(generation->records[i]);
        prefetch_line(generation->records[i]->bytes);
    }
}

/* The same for all of one record, after its header was fetched. */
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
        /* The disk gets many reads at once. */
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
    int error = map_has_room(tiers) ? warm_write_begin(tiers->warm, &write) : TIERS_NO_SPACE;
    if (error) {
        return error;
    }
    warm_write_cause_set(write, WARM_CAUSE_FLUSH);
    error = records_flush(write, generation, !residency_assumed(&tiers->residency), flushed);
    if (error == 0) {
        error = mover_kept_flush(tiers, write, generation->position.index, &flushed->kept_lost);
    }
    if (error == 0) {
        error = warm_set_position(write, &generation->position);
    }
    if (error) {
        warm_write_abort(write);
        return error;
    }
    return warm_write_commit(write);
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

/* The generation is durable. Only now the hot tier unpins its records. If a key has a newer version,
 * that one stays pinned. */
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
    /* If closing the open generation fails, the closed ones are flushed anyway. */
    int closing = engine_freeze(tiers, force);
    for (struct dirty_generation *generation; (generation = dirty_oldest(tiers->dirty)) != NULL;) {
        struct flushed flushed = {0};
        mover_merge_catch_up(mover, generation->bytes);
        const int error = atomic_load(&tiers->stopped) == 0
                              ? generation_write(tiers, generation, &flushed)
                              : TIERS_STOPPED;
        if (error) {
            flush_failed(mover, error);
            return atomic_load(&tiers->stopped) != 0 ? TIERS_STOPPED : error;
        }
        generation_done(tiers, generation, &flushed);
        flush_succeeded(mover);
        /* An applier that is faster than the disk must not keep the mover here for ever. */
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
    /* Closing another generation would not help, but make many small runs. */
    if (dirty_held_back(tiers->dirty)) {
        return false;
    }
    /* A waiting applier must not wait for the interval, nor a caller of tiers_flush_soon. */
    bool urgent = mover_flush_urgent(mover);
    tiers_position_applied(tiers, &applied);
    tiers_position_durable(tiers, &durable);
    if (applied.index == durable.index) {
        return false;
    }
    if (!urgent && now_ms - mover->flushes.last_ms < tiers->options.flush_interval_ms) {
        return false;
    }
    /* Closes the open generation if it is old enough, or if it is empty and only the log index has
     * moved. */
    engine_freeze(tiers, urgent);
    return dirty_oldest(tiers->dirty) != NULL;
}
