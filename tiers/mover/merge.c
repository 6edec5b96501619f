/* See mover/merge.h.
 *
 * The hand of the major merge moves only while there is too much garbage, so that it meets twice that
 * share. With a fifth of garbage, each overwritten byte makes it write two. Less garbage costs more writes.
 * So the limit is low only while few writes come, or while the budget has no room.
 *
 * During a flood of writes, garbage and runs may grow further, as far as memory, disk and budget have room to spare.
 * Lists would pay for both, so they end that.
 *
 * Moves leave their garbage in key order. So at rest the hand follows them, and meets all that a round of demotion frees.
 *
 * Failures: without space or memory the merges rest, and go on with smaller steps. If the engine endures damage, it
 * goes on with minor merges of newer runs. Any other failure stops the engine.
 */
#include "warm/merge.h"
#include "base/number.h"
#include "damage.h"
#include "mover/private.h"
#include "warm/holes.h"
#include "warm/twins.h"

#include <string.h>

#define RETRY_MS     1000
#define HALVINGS_MAX 8

/* Flushes of this many bytes in a millisecond keep the tier busy. */
#define BUSY_BYTES_PER_MS 8
#define BUSY_MS_MAX       3000
#define CALM_MS           1000
#define CALM_DIRTY_BYTES  (64u << 10)

/* A list reads a block of each run. */
#define RUNS_CALM   3
#define RUNS_BUSY   12
#define RUNS_FLOOD  28
#define RUNS_BEHIND 32

/* A flood lasts this long after a flush of this size. */
#define FLOOD_MS             10000
#define FLOOD_BYTES          (4u << 20)
#define FLOOD_BYTES_PER_LIST (1u << 20)
#define FLOOD_STEP_BYTES     (16u << 20)
/* Its garbage may take these parts of the spare memory and disk. */
#define FLOOD_MEMORY_SHARE 4
#define FLOOD_DISK_SHARE   8

#define GARBAGE_BYTES_MIN (16u << 10)
/* Filters may take this part of hot_bytes. */
#define FILTERS_SHARE 8
/* Merges that are behind may read this many bytes for each one of a flush. */
#define CATCH_UP_FACTOR 6

/* Free pages that stay, beside a share of the used ones. The next writes would need them again. */
#define FREE_BYTES_CALM (8u << 20)
#define FREE_BYTES_BUSY (128u << 20)
/* Fewer stay on a disk that is short of space. */
#define DISK_SHORT_BYTES (256u << 20)
#define FREE_BYTES_SHORT (1u << 20)

#define TWINS_FREE_BYTES_MIN (32u << 20)

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool is_calm(struct mover *mover)
{
    struct mover_merges *merges = &mover->merges;
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    const uint64_t flushed = atomic_load(&mover->tiers->counters.flushed_bytes);
    merges->busy_until_ms = number_least(most(merges->busy_until_ms, now_ms) +
                                             (flushed - merges->flushed_seen) / BUSY_BYTES_PER_MS,
                                         now_ms + BUSY_MS_MAX);
    merges->flushed_seen = flushed;
    return merges->busy_until_ms <= now_ms + CALM_MS &&
           dirty_bytes(mover->tiers->dirty) < CALM_DIRTY_BYTES;
}

uint64_t mover_garbage_tolerated(const struct warm_usage *usage)
{
    return most((usage->block_bytes - usage->garbage_bytes) / 32, GARBAGE_BYTES_MIN);
}

/* Whether flushes wait for space, and merges can make some. */
static bool garbage_is_in_the_way(const struct mover *mover, const struct warm_usage *usage)
{
    const uint64_t spare = most((usage->map_bytes - usage->used_bytes) / 2, GARBAGE_BYTES_MIN);
    return atomic_load(&mover->tiers->no_space) && !mover->merges.has_met_damage &&
           usage->garbage_bytes > number_least(mover_garbage_tolerated(usage), spare);
}

/* If even the smallest step fails, the demotion of large values may still help. */
bool mover_merge_goes_first(const struct mover *mover)
{
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    return garbage_is_in_the_way(mover, &usage) &&
           (mover->merges.halvings < HALVINGS_MAX || mover->merges.retry_ms == 0);
}

/* The garbage that a flood may leave. 0: there is no flood, or no room for more than usual. */
static uint64_t flood_garbage_max(struct mover *mover, const struct warm_usage *usage)
{
    struct tiers *tiers = mover->tiers;
    if (engine_now_ms(tiers) >= mover->merges.flood_until_ms || atomic_load(&tiers->no_space)) {
        return 0;
    }
    const uint64_t live = usage->block_bytes - usage->garbage_bytes;
    const uint64_t needed = usage->used_bytes - usage->garbage_bytes;
    const uint64_t memory =
        (most(tiers->residency.available_bytes, needed) - needed) / FLOOD_MEMORY_SHARE;
    const uint64_t disk = warm_disk_free_bytes(tiers->warm) / FLOOD_DISK_SHARE;
    const uint64_t budget = most(mover_warm_budget(mover), needed) - needed;
    const uint64_t bytes =
        number_least(number_least(live / 4 * 3, budget), number_least(memory, disk));
    return bytes > live / 4 ? bytes : 0;
}

/* While it is busy, the tier may exceed its budget by an eighth. */
static uint64_t garbage_max(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    const uint64_t live = usage->block_bytes - usage->garbage_bytes;
    const uint64_t budget = mover_warm_budget(mover);
    const uint64_t load = mover_warm_load(mover, usage) + mover_promote_waiting_bytes(mover);
    const uint64_t tolerated = mover_garbage_tolerated(usage);
    const uint64_t room = budget > load ? budget - load : 0;
    return most(tolerated, calm ? number_least(live / 8, room)
                                : number_least(live / 4, most(room + budget / 8, live / 8)));
}

/* `eighths` of the limits: 8, or more. */
static bool major_is_due(struct mover *mover, const struct warm_usage *usage, bool calm,
                         uint64_t flood_garbage, unsigned eighths)
{
    const uint64_t base_bytes = usage->block_bytes - usage->newer_bytes;
    return garbage_is_in_the_way(mover, usage) ||
           usage->garbage_bytes >
               most(garbage_max(mover, usage, calm), flood_garbage) / 8 * eighths ||
           usage->newer_bytes > most(base_bytes, GARBAGE_BYTES_MIN) / 8 * eighths ||
           usage->filter_bytes > mover->tiers->budgets.hot_bytes / FILTERS_SHARE / 8 * eighths;
}

/* A step rewrites a few blocks of each run. So it grows with a flood's runs. */
static uint64_t step_bytes_max(struct mover *mover, const struct warm_usage *usage)
{
    const bool grows = usage->runs > RUNS_BUSY && flood_garbage_max(mover, usage) > 0;
    return most(WARM_MERGE_BYTES,
                grows ? number_least(mover->tiers->budgets.flush_bytes / 2, FLOOD_STEP_BYTES) : 0);
}

/* A step needs room for its pages beside the old ones. */
static uint64_t step_bytes(struct mover *mover, const struct warm_usage *usage)
{
    return number_least(step_bytes_max(mover, usage), (usage->map_bytes - usage->used_bytes) / 8) >>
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

/* Returns whether the step has succeeded. */
static bool step_end(struct mover *mover, int error)
{
    struct mover_merges *merges = &mover->merges;
    if (error == 0) {
        merges->halvings -= merges->halvings > 0 && merges->retry_ms == 0;
        merges->retry_ms = 0;
        return true;
    }
    if (damage_endure(mover->tiers, error)) {
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "warm_merge_damaged",
                     "a merge has met damage in the index: only newer runs are merged from now on");
        merges->has_met_damage = true;
        return false;
    }
    /* Without this, no commit might ever come. */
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
    merges->halvings = (unsigned)number_least(merges->halvings + 2, HALVINGS_MAX);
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

/* Beside a snapshot that stays, every merge makes the file larger. Only those of new runs go on then. */
static bool runs_step(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    struct warm *warm = mover->tiers->warm;
    const uint64_t flood_garbage =
        calm || mover->merges.has_lists ? 0 : flood_garbage_max(mover, usage);
    const size_t runs_busy = flood_garbage > 0 ? RUNS_FLOOD : RUNS_BUSY;
    const size_t runs_max = calm && !mover_promote_is_busy(mover) ? RUNS_CALM : runs_busy;
    if (warm_filters_due(warm)) {
        return minor_end(mover, warm_filters_step(warm, WARM_MERGE_BYTES));
    }
    const bool is_major_due = mover->merges.is_migrating || mover->merges.rounds_asked > 0 ||
                              warm_runs_due(warm) ||
                              major_is_due(mover, usage, calm, flood_garbage, 8);
    const bool is_minor_due = warm_minor_due(warm, runs_max);
    const bool is_litter_due = warm_litter_due(warm);
    if ((is_litter_due || is_major_due) && !majors_wait(mover) &&
        !(is_minor_due && usage->runs > runs_busy + 1 && mover->merges.steps++ % 2 == 0)) {
        return is_litter_due ? step_end(mover, warm_litter_step(warm, step_bytes(mover, usage)))
                             : major_step(mover, usage);
    }
    if (is_minor_due) {
        return minor_end(mover, warm_minor_step(warm, runs_max, step_bytes(mover, usage)));
    }
    /* A failure for lack of space would hold the merges up. */
    return warm_twins_due(warm) && !atomic_load(&mover->tiers->no_space) &&
           warm_disk_free_bytes(warm) > TWINS_FREE_BYTES_MIN &&
           step_end(mover, warm_twins_step(warm, step_bytes(mover, usage)));
}

static bool holes_are_due(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    struct mover_merges *merges = &mover->merges;
    struct warm *warm = mover->tiers->warm;
    const uint64_t free_bytes = warm_free_bytes(warm);
    merges->free_bytes_left = number_least(merges->free_bytes_left, free_bytes);
    const uint64_t gain = free_bytes - merges->free_bytes_left;
    return (merges->are_holes_asked && merges->rounds_asked == 0) ||
           gain > (calm ? most(FREE_BYTES_CALM, usage->used_bytes / 8)
                        : most(FREE_BYTES_BUSY, usage->used_bytes / 2)) ||
           (gain > FREE_BYTES_SHORT && (warm_disk_free_bytes(warm) < DISK_SHORT_BYTES ||
                                        atomic_load(&mover->tiers->no_space)));
}

static bool holes_step(struct mover *mover, const struct warm_usage *usage, bool calm)
{
    struct mover_merges *merges = &mover->merges;
    struct warm *warm = mover->tiers->warm;
    if (!merges->is_punching) {
        if (!holes_are_due(mover, usage, calm) || warm_is_pinned(warm)) {
            return false;
        }
        merges->holes_hand = 0;
        merges->is_punching_asked = merges->rounds_asked == 0;
    }
    const int error = warm_holes_step(warm, &merges->holes_hand);
    merges->is_punching = error == 0;
    if (error == TIERS_CORRUPT || error == TIERS_IO) {
        engine_fail(mover->tiers, error, "free pages of the warm tier could not be given back");
    } else if (error) {
        merges->free_bytes_left = warm_free_bytes(warm);
        merges->are_holes_asked &= !merges->is_punching_asked;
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
    /* Punching that has begun, or was asked for, does not wait for the end of the merges. */
    const bool punches = mover->merges.is_punching ||
                         (mover->merges.are_holes_asked && mover->merges.rounds_asked == 0);
    const bool merged =
        engine_now_ms(mover->tiers) >= mover->merges.retry_ms && runs_step(mover, &usage, calm);
    return atomic_load(&mover->tiers->stopped) == 0 &&
           (((punches || !merged) && holes_step(mover, &usage, calm)) || merged);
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
    /* Lists do not lower the limit here: their arrival must not stall the writers. */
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
    return engine_now_ms(mover->tiers) >= mover->merges.retry_ms && !majors_wait(mover) &&
           step_end(mover, warm_span_step(warm, span, step_bytes(mover, &usage), ret_is_done));
}

/* The hand may be anywhere in its first round. */
void mover_merge_all(struct mover *mover)
{
    mover->merges.rounds_asked = 2;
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
