/* Schedules the merges of the warm tier's sorted runs (warm/merge.h), and hole punching, which
 * returns free pages to the file system.
 *
 * A *minor* merge joins the newest runs. A *major* merge moves a key range of all runs into the
 * oldest run, the *base*. That removes *garbage*: entries that were replaced or deleted.
 *
 * The cursor of the major merge cycles through the keys, and advances only while there is too much
 * garbage. So the range ahead of it has about twice the average share of garbage. With a fifth of
 * garbage, the merge writes two bytes for each overwritten byte. Less garbage costs more writes, so
 * the limit depends on the load:
 *
 * - *Calm*: few writes arrive, and the limit is low.
 * - *Busy*: the limit is higher, unless the budget has no room.
 * - *Flood*: large flushes arrive. Garbage and runs may grow further, as far as memory, disk and
 *   budget have room to spare. That would slow list requests down, so frequent lists restore the
 *   usual limits.
 *
 * Demotion and compaction leave their garbage in key order. So while the tier is calm, the cursor
 * follows them, and frees all the space of a round of demotion.
 *
 * Failures: without space or memory the merges pause, and resume with smaller steps. If the engine
 * tolerates damage in the index, only minor merges of newer runs go on. Any other failure stops the
 * engine.
 */
#include "warm/merge.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "mover/private.h"
#include "repair/damage.h"
#include "warm/duplicates.h"
#include "warm/lmdb/holes.h"

#include <string.h>

#define RETRY_MS     1000
#define HALVINGS_MAX 8

/* The write load is measured as a balance of "busy time", which runs down with the clock. Every
 * BUSY_BYTES_PER_MS flushed bytes add a millisecond, up to BUSY_MS_MAX. The tier is calm if the
 * balance is at most CALM_MS, and less than CALM_DIRTY_BYTES await a flush. */
#define BUSY_BYTES_PER_MS 8
#define BUSY_MS_MAX       3000
#define CALM_MS           1000
#define CALM_DIRTY_BYTES  (64u << 10)

/* The number of runs above which a minor merge is due, for each level of load. Above RUNS_BEHIND,
 * merges go before flushes. Runs should be few, because a list request reads a block of each run.
 */
#define RUNS_CALM   3
#define RUNS_BUSY   12
#define RUNS_FLOOD  28
#define RUNS_BEHIND 32

/* A flush of at least FLOOD_BYTES starts a flood, which lasts FLOOD_MS. */
#define FLOOD_MS             10000
#define FLOOD_BYTES          (4u << 20)
#define FLOOD_BYTES_PER_LIST (1u << 20)
#define FLOOD_STEP_BYTES     (16u << 20)
/* During a flood, garbage may take 1/FLOOD_MEMORY_SHARE of the spare memory, and 1/FLOOD_DISK_SHARE
 * of the free disk space. */
#define FLOOD_MEMORY_SHARE 4
#define FLOOD_DISK_SHARE   8

#define GARBAGE_BYTES_MIN (16u << 10)
/* The Bloom filters of the runs may take 1/FILTERS_SHARE of hot_bytes. Beyond that a major merge is
 * due. */
#define FILTERS_SHARE 8
/* Merges that have fallen behind may read this many bytes before a flush, for each byte of that
 * flush. */
#define CATCH_UP_FACTOR 6

/* Normally, holes are punched only when the free pages exceed this size, and a share of the used
 * pages. Fewer free pages are not worth it, because the next writes will reuse them. */
#define FREE_BYTES_CALM (8u << 20)
#define FREE_BYTES_BUSY (128u << 20)
/* If the disk has less than DISK_SHORT_BYTES free, holes are punched as soon as the free pages
 * exceed FREE_BYTES_SHORT. */
#define DISK_SHORT_BYTES (256u << 20)
#define FREE_BYTES_SHORT (1u << 20)

#define DUPLICATES_FREE_BYTES_MIN (32u << 20)

static bool is_calm(struct mover *mover)
{
    struct mover_merges *merges = &mover->merges;
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    const uint64_t flushed = atomic_load(&mover->tiers->counters.flushed_bytes);
    merges->busy_until_ms = number_min(number_max(merges->busy_until_ms, now_ms) +
                                           (flushed - merges->flushed_seen) / BUSY_BYTES_PER_MS,
                                       now_ms + BUSY_MS_MAX);
    merges->flushed_seen = flushed;
    return merges->busy_until_ms <= now_ms + CALM_MS &&
           dirty_bytes(mover->tiers->dirty) < CALM_DIRTY_BYTES;
}

uint64_t mover_garbage_tolerated(const struct warm_usage *usage)
{
    return number_max((usage->block_bytes - usage->garbage_bytes) / 32, GARBAGE_BYTES_MIN);
}

/* Whether flushes are blocked by a lack of space that a merge could free. */
static bool garbage_is_in_the_way(const struct mover *mover, const struct warm_usage *usage)
{
    const uint64_t spare =
        number_max((usage->map_bytes - usage->used_bytes) / 2, GARBAGE_BYTES_MIN);
    return atomic_load(&mover->tiers->no_space) && !mover->merges.has_met_damage &&
           usage->garbage_bytes > number_min(mover_garbage_tolerated(usage), spare);
}

/* Whether demotion must wait for merges to free space. False once even the smallest merge step has
 * failed, because demoting large values may still help then. */
bool mover_merge_goes_first(const struct mover *mover)
{
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    return garbage_is_in_the_way(mover, &usage) &&
           (mover->merges.halvings < HALVINGS_MAX || mover->merges.retry_ms == 0);
}

/* Returns the raised garbage limit during a flood, in bytes. Returns 0 if there is no flood, or no
 * room for more garbage than usual. */
static uint64_t flood_garbage_max(struct mover *mover, const struct warm_usage *usage)
{
    struct tiers *tiers = mover->tiers;
    if (engine_now_ms(tiers) >= mover->merges.flood_until_ms || atomic_load(&tiers->no_space)) {
        return 0;
    }
    const uint64_t live = usage->block_bytes - usage->garbage_bytes;
    const uint64_t needed = usage->used_bytes - usage->garbage_bytes;
    const uint64_t memory =
        (number_max(tiers->residency.available_bytes, needed) - needed) / FLOOD_MEMORY_SHARE;
    const uint64_t disk = warm_disk_free_bytes(tiers->warm) / FLOOD_DISK_SHARE;
    const uint64_t budget = number_max(mover_warm_budget(mover), needed) - needed;
    const uint64_t bytes = number_min(number_min(live / 4 * 3, budget), number_min(memory, disk));
    return bytes > live / 4 ? bytes : 0;
}

/* Returns the garbage limit outside a flood, in bytes. While the warm tier is busy, the limit lets
 * the tier exceed its budget by about an eighth. */
static uint64_t garbage_max(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    const uint64_t live = usage->block_bytes - usage->garbage_bytes;
    const uint64_t budget = mover_warm_budget(mover);
    const uint64_t load = mover_warm_load(mover, usage) + mover_promote_waiting_bytes(mover);
    const uint64_t tolerated = mover_garbage_tolerated(usage);
    const uint64_t room = budget > load ? budget - load : 0;
    return number_max(tolerated,
                      calm ? number_min(live / 8, room)
                           : number_min(live / 4, number_max(room + budget / 8, live / 8)));
}

/* Whether a major merge is due, because garbage, newer runs or Bloom filters exceed their limits.
 * `eighths` scales these limits: 8 means 100 %. */
static bool major_is_due(struct mover *mover, const struct warm_usage *usage, bool calm,
                         uint64_t flood_garbage, unsigned eighths)
{
    const uint64_t base_bytes = usage->block_bytes - usage->newer_bytes;
    return garbage_is_in_the_way(mover, usage) ||
           usage->garbage_bytes >
               number_max(garbage_max(mover, usage, calm), flood_garbage) / 8 * eighths ||
           usage->newer_bytes > number_max(base_bytes, GARBAGE_BYTES_MIN) / 8 * eighths ||
           usage->filter_bytes > mover->tiers->budgets.hot_bytes / FILTERS_SHARE / 8 * eighths;
}

/* Returns the largest size of a merge step. Steps are larger while a flood has left many runs,
 * because each step rewrites a few blocks of every run. */
static uint64_t step_bytes_max(struct mover *mover, const struct warm_usage *usage)
{
    const bool grows = usage->runs > RUNS_BUSY && flood_garbage_max(mover, usage) > 0;
    return number_max(WARM_MERGE_BYTES,
                      grows ? number_min(mover->tiers->budgets.flush_bytes / 2, FLOOD_STEP_BYTES)
                            : 0);
}

/* Returns the size of the next merge step, at least 1. It shrinks after failures, and when the LMDB
 * map is nearly full, because a step writes new pages while the old pages still exist. */
static uint64_t step_bytes(struct mover *mover, const struct warm_usage *usage)
{
    return number_min(step_bytes_max(mover, usage), (usage->map_bytes - usage->used_bytes) / 8) >>
               mover->merges.halvings |
           1;
}

static void merge_fail(struct mover *mover, int error)
{
    engine_fail(mover->tiers, error,
                error == TIERS_CORRUPT
                    ? "data.mdb is damaged: the runs of the warm tier could not be merged"
                    : "the runs of the warm tier could not be merged");
}

/* Handles the result of a merge step, and returns whether it has succeeded. After a temporary
 * error, pauses the merges and shrinks their steps. */
static bool step_end(struct mover *mover, int error)
{
    struct mover_merges *merges = &mover->merges;
    if (error == 0) {
        merges->halvings -= merges->halvings > 0 && merges->retry_ms == 0;
        merges->retry_ms = 0;
        return true;
    }
    if (damage_tolerate(mover->tiers, error)) {
        engine_event(
            mover->tiers, TIERS_EVENT_ERROR, "warm_merge_damaged",
            "a merge has met damage in the index: only newer runs are merged from now on%s",
            engine_damage_site(error).text);
        merges->has_met_damage = true;
        return false;
    }
    /* LMDB can reuse freed pages only after one more commit. Make an empty commit, since on a full
     * disk no other commit might ever succeed. */
    if (error == TIERS_NO_SPACE && !warm_is_pinned(mover->tiers->warm)) {
        const int releasing = warm_pages_release(mover->tiers->warm);
        error = releasing ? releasing : error;
    }
    if (error != TIERS_NO_SPACE && error != TIERS_NO_MEMORY && error != TIERS_BUSY) {
        merge_fail(mover, error);
    } else if (merges->halvings == 0) {
        engine_event(mover->tiers, TIERS_EVENT_WARNING, "warm_paused",
                     "the runs of the warm tier could not be merged: %s; nothing is lost",
                     tiers_strerror(error));
    }
    if (merges->halvings == HALVINGS_MAX && mover_merge_all_status(mover) == TIERS_PENDING) {
        merges->asked_error = error;
        merges->rounds_asked = 0;
    }
    merges->halvings = (unsigned)number_min(merges->halvings + 2, HALVINGS_MAX);
    merges->retry_ms = engine_now_ms(mover->tiers) + RETRY_MS;
    return false;
}

static bool minor_end(struct mover *mover, int error)
{
    if (error == TIERS_CORRUPT && !warm_runs_freeze(mover->tiers->warm)) {
        merge_fail(mover, error);
    }
    return step_end(mover, error);
}

static bool majors_wait(struct mover *mover)
{
    return mover->merges.has_met_damage || warm_is_pinned(mover->tiers->warm);
}

void mover_merge_follow(struct mover *mover, const void *key, size_t key_len)
{
    memcpy(mover->merges.moved_key, key, key_len);
    mover->merges.moved_key_len = key_len;
}

static bool major_step(struct mover *mover, const struct warm_usage *usage)
{
    struct mover_merges *merges = &mover->merges;
    if (merges->converts && merges->rounds_asked == 1) {
        const int error = warm_convert_step(mover->tiers->warm, step_bytes(mover, usage));
        merges->converts = warm_convert_due(mover->tiers->warm);
        merges->rounds_asked = merges->converts;
        return step_end(mover, error);
    }
    const bool follows = merges->is_calm && merges->rounds_asked == 0;
    bool is_last = false;
    const int error =
        warm_major_step_to(mover->tiers->warm, merges->moved_key,
                           follows ? merges->moved_key_len : 0, step_bytes(mover, usage), &is_last);
    merges->rounds_asked -= is_last && merges->rounds_asked > 0;
    return step_end(mover, error);
}

static void migration_tell(struct mover *mover, const struct warm_usage *usage)
{
    const bool is_migrating = usage->runs > 0 && usage->rows > 0;
    if (is_migrating && !mover->merges.is_migrating) {
        engine_event(mover->tiers, TIERS_EVENT_INFO, "warm_migration_begun",
                     "%llu keys of the warm tier move to its present format, in the background",
                     (unsigned long long)usage->rows);
    } else if (!is_migrating && mover->merges.is_migrating) {
        engine_event(mover->tiers, TIERS_EVENT_INFO, "warm_migration_ended",
                     "all keys of the warm tier have its present format");
    }
    mover->merges.is_migrating = is_migrating;
}

/* Does one step of the most urgent work on the runs: building Bloom filters, a major merge, a minor
 * merge, or writing second copies of essential rows (warm/duplicates.h). Returns whether a step has
 * succeeded.
 *
 * While a long-lived snapshot is open, every merge makes the file larger, so major merges wait.
 * The exception is a range of tombstones that a reader has reported. It has no key to copy, and
 * each further read would have to pass it.
 */
static bool runs_step(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    struct warm *warm = mover->tiers->warm;
    uint64_t flood_garbage = 0;
    if (!calm && !mover->merges.has_lists) {
        flood_garbage = flood_garbage_max(mover, usage);
    }
    const size_t runs_busy = flood_garbage > 0 ? RUNS_FLOOD : RUNS_BUSY;
    const size_t runs_max = calm && !mover_promote_is_busy(mover) ? RUNS_CALM : runs_busy;
    if (warm_filters_due(warm)) {
        return minor_end(mover, warm_filters_step(warm, WARM_MERGE_BYTES));
    }
    const bool is_major_due = mover->merges.is_migrating || mover->merges.rounds_asked > 0 ||
                              warm_runs_due(warm) ||
                              major_is_due(mover, usage, calm, flood_garbage, 8);
    const bool is_minor_due = warm_minor_due(warm, runs_max);
    const bool are_tombstones_due = warm_tombstones_due(warm) && !mover->merges.has_met_damage;
    if ((are_tombstones_due || (is_major_due && !majors_wait(mover))) &&
        !(is_minor_due && usage->runs > runs_busy + 1 && mover->merges.steps++ % 2 == 0)) {
        if (are_tombstones_due) {
            return step_end(mover, warm_tombstones_step(warm, step_bytes(mover, usage)));
        }
        return major_step(mover, usage);
    }
    if (is_minor_due) {
        return minor_end(mover, warm_minor_step(warm, runs_max, step_bytes(mover, usage)));
    }
    /* Write second copies only if there is enough free space, because a failure would pause the
     * merges too. */
    if (!warm_duplicates_due(warm) || atomic_load(&mover->tiers->no_space) ||
        warm_disk_free_bytes(warm) <= DUPLICATES_FREE_BYTES_MIN) {
        return false;
    }
    return step_end(mover, warm_duplicates_step(warm, step_bytes(mover, usage)));
}

static bool holes_are_due(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    struct mover_merges *merges = &mover->merges;
    struct warm *warm = mover->tiers->warm;
    const uint64_t free_bytes = warm_usage_free_bytes(warm);
    merges->free_bytes_left = number_min(merges->free_bytes_left, free_bytes);
    const uint64_t gain = free_bytes - merges->free_bytes_left;
    return (merges->are_holes_asked && merges->rounds_asked == 0) ||
           gain > (calm ? number_max(FREE_BYTES_CALM, usage->used_bytes / 8)
                        : number_max(FREE_BYTES_BUSY, usage->used_bytes / 2)) ||
           (gain > FREE_BYTES_SHORT && (warm_disk_free_bytes(warm) < DISK_SHORT_BYTES ||
                                        atomic_load(&mover->tiers->no_space)));
}

/* Punches the next holes. After the last one, makes btrfs give their space back. The results are
 * those of warm_holes_step. */
static int space_return_step(struct mover_merges *merges, struct warm *warm)
{
    if (merges->rewrite.end != 0) {
        return warm_extents_rewrite_step(warm, &merges->rewrite);
    }
    const int error = warm_holes_step(warm, &merges->holes_hand);
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    merges->rewrite = warm_extents_rewrite_begin(warm);
    return merges->rewrite.end != 0 ? 0 : TIERS_NOT_FOUND;
}

/* Begins or continues punching holes into the file where pages are free. Returns false if that is
 * not due. */
static bool holes_step(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    struct mover_merges *merges = &mover->merges;
    struct warm *warm = mover->tiers->warm;
    if (!merges->is_punching) {
        if (!holes_are_due(mover, usage, calm) || warm_is_pinned(warm)) {
            return false;
        }
        merges->holes_hand = 0;
        merges->rewrite = (struct warm_rewrite){0};
        merges->is_punching_asked = merges->rounds_asked == 0;
    }
    const int error = space_return_step(merges, warm);
    merges->is_punching = error == 0;
    if (error == TIERS_CORRUPT || error == TIERS_IO) {
        engine_fail(mover->tiers, error, "free pages of the warm tier could not be given back");
    } else if (error) {
        merges->free_bytes_left = warm_usage_free_bytes(warm);
        merges->are_holes_asked &= !merges->is_punching_asked;
        if (error != TIERS_NOT_FOUND && merges->is_punching_asked && merges->asked_error == 0) {
            merges->asked_error = error;
        }
    }
    return true;
}

bool mover_merge_step(struct mover *mover)
{
    struct warm_usage usage;
    const bool calm = is_calm(mover);
    mover->merges.is_calm = calm;
    warm_usage(mover->tiers->warm, &usage);
    migration_tell(mover, &usage);
    /* Hole punching normally waits until no merge is due. It does not wait if it has already begun,
     * or was requested. */
    const bool punches = mover->merges.is_punching ||
                         (mover->merges.are_holes_asked && mover->merges.rounds_asked == 0);
    bool merged = false;
    if (engine_now_ms(mover->tiers) >= mover->merges.retry_ms) {
        merged = runs_step(mover, &usage, calm);
    }
    if (atomic_load(&mover->tiers->stopped) != 0) {
        return false;
    }
    if (merged && !punches) {
        return true;
    }
    return holes_step(mover, &usage, calm) || merged;
}

void mover_merge_catch_up(struct mover *mover, uint64_t flush_bytes)
{
    struct warm *warm = mover->tiers->warm;
    struct warm_usage usage;
    const uint64_t lists = warm_lists_take(warm);
    if (flush_bytes >= FLOOD_BYTES) {
        mover->merges.flood_until_ms = engine_now_ms(mover->tiers) + FLOOD_MS;
        mover->merges.has_lists = lists > flush_bytes / FLOOD_BYTES_PER_LIST;
    }
    /* During a flood, use the raised garbage limit here even if clients send list requests. This
     * loop delays the next flush, so a limit that fell when such requests arrive would stall the
     * writers. */
    for (uint64_t bytes = 0; bytes <= CATCH_UP_FACTOR * flush_bytes &&
                             engine_now_ms(mover->tiers) >= mover->merges.retry_ms;
         bytes += step_bytes_max(mover, &usage)) {
        warm_usage(warm, &usage);
        if (usage.runs > RUNS_BEHIND && warm_minor_due(warm, 0)) {
            (void)minor_end(mover, warm_minor_step(warm, 0, step_bytes(mover, &usage)));
        } else if (major_is_due(mover, &usage, false, flood_garbage_max(mover, &usage), 10) &&
                   !majors_wait(mover)) {
            (void)major_step(mover, &usage);
        } else {
            return;
        }
    }
}

bool mover_merge_span(struct mover *mover, struct warm_span *span, bool *ret_is_done)
{
    struct warm *warm = mover->tiers->warm;
    struct warm_usage usage;
    warm_usage(warm, &usage);
    if (engine_now_ms(mover->tiers) < mover->merges.retry_ms || majors_wait(mover)) {
        return false;
    }
    return step_end(mover, warm_span_step(warm, span, step_bytes(mover, &usage), ret_is_done));
}

/* Requests a complete merge. That takes two rounds through the keys, because the first round starts
 * wherever the cursor is now. A third converts the blocks of an earlier format that remain. */
void mover_merge_all(struct mover *mover)
{
    mover->merges.converts = warm_convert_due(mover->tiers->warm);
    mover->merges.rounds_asked = 2 + mover->merges.converts;
    mover->merges.are_holes_asked = true;
    mover->merges.is_punching_asked = false;
    mover->merges.asked_error = 0;
}

int mover_merge_all_status(const struct mover *mover)
{
    return mover->merges.has_met_damage    ? TIERS_CORRUPT
           : mover->merges.are_holes_asked ? TIERS_PENDING
                                           : mover->merges.asked_error;
}
