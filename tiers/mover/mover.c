/* The mover thread does the engine's background writes: flushes, merges, demotion, promotion and
 * compaction. This file has its loop, and decides the order of the work.
 *
 * The thread sleeps until it is woken or something may be due. Then it does steps while there is
 * more to do.
 *
 * Failures: on a full disk a flush pauses, and is retried (mover/flush.c). A failed fsync or a
 * damaged index stops the engine; waiting callers get TIERS_STOPPED at once.
 */
#include "mover/private.h"

#include "base/number.h"
#include "fetcher/fill.h"
#include "fetcher/keep_warm.h"
#include "profiler/profiler.h"

#include <assert.h>
#include <stdlib.h>

/* The longest sleep. Urgent work wakes the mover. */
#define SLEEP_MS_MAX 1000

/* After this many batches of demotion, a step of compaction gets its turn. */
#define BATCHES_PER_COMPACTION 2

/* The scrubber gets a turn after this many steps of other work, so that it finds damage even under
 * constant load. */
#define STEPS_PER_SCRUB 16

int mover_open(struct tiers *tiers, struct mover **ret_mover)
{
    struct mover *mover = calloc(1, sizeof(*mover));
    if (mover == NULL) {
        return TIERS_NO_MEMORY;
    }
    mover->tiers = tiers;
    mover_placer_open(mover);
    pthread_mutex_init(&mover->standby.turn, NULL);
    mover_flush_open(mover);
    mover_copies_open(mover);
    mover_compact_open(mover);
    mover_compress_open(mover);
    mover_scrub_open(mover);
    mover_scrub_warm_open(mover);
    mover_control_open(mover);
    mover_purge_open(mover);
    mover_passing_open(mover);
    *ret_mover = mover;
    return 0;
}

void mover_close(struct mover *mover)
{
    mover_standby_stop(mover);
    thread_stop(&mover->thread);
    mover_passing_close(mover);
    mover_promote_close(mover);
    mover_compact_abandon(mover);
    mover_order_end(mover);
    mover_purge_close(mover);
    mover_scrub_close(mover);
    mover_scrub_warm_close(mover);
    pthread_mutex_destroy(&mover->standby.turn);
    free(mover);
}

static struct flush_hold_sizes sizes_measure(struct mover *mover)
{
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    return (struct flush_hold_sizes){.budget_bytes = mover_warm_budget(mover),
                                     .load_bytes = mover_warm_load(mover, &usage),
                                     .index_bytes = mover_warm_index_load(mover, &usage)};
}

/* Whether demotion (moving values to the cold tier) runs before a flush that is due. */
static bool demotion_first(struct mover *mover)
{
    if (!mover_demote_urgent(mover, 0) || !mover_demote_due(mover)) {
        return false;
    }
    const struct flush_hold_sizes sizes = sizes_measure(mover);
    return flush_hold_applies(&mover->flush_hold, &sizes,
                              engine_now_ms(mover->tiers) - mover->flushes.last_ms);
}

/* Returns the share of the next flush's bytes that lies under keep_warm, from 0 to 1. */
static double pinned_share(struct tiers *tiers)
{
    const struct dirty_generation *generation = dirty_oldest(tiers->dirty);
    if (generation == NULL || !keep_warm_has_prefixes(tiers->keep_warm)) {
        return 0;
    }
    uint64_t bytes = 0;
    uint64_t pinned_bytes = 0;
    for (size_t i = 0; i < generation->n; i++) {
        const struct tiers_record *record = generation->records[i];
        bytes += record->value_len;
        if (keep_warm_covers(tiers->keep_warm, record->bytes, record->key_len)) {
            pinned_bytes += record->value_len;
        }
    }
    return (double)pinned_bytes / (double)number_max(bytes, 1);
}

/* Runs mover_flush_run, and notes what that has added to the warm tier. */
static int flush_measured(struct mover *mover, bool force)
{
    const double share = pinned_share(mover->tiers);
    const struct flush_hold_sizes before = sizes_measure(mover);
    const int status = mover_flush_run(mover, force);
    flush_hold_flushed(&mover->flush_hold, &before, mover_warm_load_now(mover), share,
                       mover_copies_paused(mover, engine_now_ms(mover->tiers)));
    return status;
}

bool mover_flush_step(struct mover *mover, bool yields)
{
    uint64_t ticket = 0;
    bool wanted = mover_flush_wanted(mover, &ticket);
    if (!wanted && (!mover_flush_due(mover) || (yields && demotion_first(mover)))) {
        return false;
    }
    int status = flush_measured(mover, wanted);
    bool held_back = status == 0 && mover_flush_held_back(mover);
    mover_flush_answer(mover, held_back ? 0 : ticket, status);
    return true;
}

/* Switches the hot tier's eviction policy if the profiler has chosen another policy. That happens
 * only with the setting "auto". */
static void policy_switch(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    const struct policy_type *wanted = profiler_policy_wanted(tiers->profiler);
    if (wanted == NULL) {
        return;
    }
    int error = hot_policy_switch(tiers->hot, wanted);
    profiler_policy_switched(tiers->profiler, error);
    struct tiers_placement placement = {0};
    profiler_placement(tiers->profiler, &placement);
    if (error) {
        engine_event(tiers, TIERS_EVENT_WARNING, "policy_not_switched",
                     "the hot tier stays with %s instead of %s: %s", placement.policy.name,
                     wanted->name, tiers_strerror(error));
    } else {
        engine_event(tiers, TIERS_EVENT_INFO, "policy_switched",
                     "the hot tier evicts by %s now: predicted to answer %.2f %% more of the reads",
                     placement.policy.name, 100 * placement.policy.gain);
    }
}

/* Does one step of dictionary training, demotion, promotion, compaction, compression or scrubbing,
 * whichever is due first. Returns true if there is more to do at once. */
static bool values_step(struct mover *mover)
{
    if (mover_dictionary_step(mover)) {
        return true;
    }
    if (++mover->steps_since_scrub >= STEPS_PER_SCRUB) {
        mover->steps_since_scrub = 0;
        if (mover_scrub_step(mover)) {
            return true;
        }
    }
    if (mover->batches_since_compaction >= BATCHES_PER_COMPACTION) {
        mover->batches_since_compaction = 0;
        if (mover_compact_step(mover)) {
            return true;
        }
    }
    if (mover_demote_allowed(mover)) {
        unsigned n = mover_demote(mover);
        mover->flush_hold.batches += n;
        mover->batches_since_compaction += n;
        return true;
    }
    if (mover_promote_due(mover)) {
        mover_promote_batch(mover);
        return true;
    }
    if (keep_warm_promote(mover) || fill_promote(mover->tiers->fill, mover) ||
        mover_compact_step(mover) || mover_sweep_step(mover)) {
        return true;
    }
    return mover_scrub_step(mover);
}

bool mover_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    mover_damage_tell(mover);
    mover_cold_enter(mover);
    cold_sweep(tiers->cold);
    mover_cold_leave(mover);
    policy_switch(mover);
    keep_warm_tell(tiers);
    bool flushed = mover_flush_step(mover, true);
    if (atomic_load(&tiers->stopped) != 0) {
        return false;
    }
    mover_control_step(mover);
    const bool repairs = mover_repair_step(mover);
    const bool removes = mover_kept_step(mover);
    const bool defragments = mover_defragment_step(mover);
    const bool purges = mover_purge_step(mover);
    /* Merges and the other work take turns, so that neither starves. */
    const bool merged = mover_merge_step(mover);
    return atomic_load(&tiers->stopped) == 0 &&
           (values_step(mover) || merged || repairs || removes || defragments || purges ||
            (flushed && mover_flush_due(mover)));
}

/* Returns how many milliseconds the mover may sleep before some work may be due. */
static uint64_t longest_sleep_ms(struct mover *mover)
{
    uint64_t now_ms = engine_now_ms(mover->tiers);
    uint64_t ms = mover->tiers->options.flush_interval_ms / 4;
    if (ms > SLEEP_MS_MAX) {
        ms = SLEEP_MS_MAX;
    }
    /* Wake up as soon as any work that waits for its rate limit may continue. */
    const uint64_t waits_ms[] = {
        mover_copies_wait_ms(mover, now_ms),
        mover_compact_wait_ms(mover, now_ms),
        mover_order_wait_ms(mover, now_ms),
        mover_scrub_wait_ms(mover, now_ms),
    };
    for (size_t i = 0; i < sizeof(waits_ms) / sizeof(*waits_ms); i++) {
        if (waits_ms[i] > 0 && waits_ms[i] < ms) {
            ms = waits_ms[i];
        }
    }
    return ms > 0 ? ms : 1;
}

void mover_simulate(struct mover *mover)
{
    assert(!mover->threaded);
    uint64_t now_ms = engine_now_ms(mover->tiers);
    if (mover->requests.woken || now_ms >= mover->asleep_until_ms) {
        mover->asleep_until_ms = UINT64_MAX;
        while (mover_step(mover)) {
        }
        mover->requests.woken = false;
        mover->asleep_until_ms = now_ms + longest_sleep_ms(mover);
    }
}

static void mover_run(void *argument)
{
    struct mover *mover = argument;
    bool more = false;
    pthread_mutex_lock(&mover->standby.turn);
    mover->standby.takes_turns = true;
    while (mover_requests_await(mover, more ? 0 : longest_sleep_ms(mover))) {
        more = mover_step(mover);
        if (!more) {
            mover_cold_enter(mover);
            cold_rest(mover->tiers->cold);
            mover_cold_leave(mover);
        }
    }
    mover->standby.takes_turns = false;
    pthread_mutex_unlock(&mover->standby.turn);
}

int mover_start(struct mover *mover)
{
    assert(!mover->threaded);
    mover->threaded = true; /* Set this before the thread starts, because the thread reads it */
    if (thread_start(&mover->thread, "tiers mover", mover_run, mover) != 0) {
        mover->threaded = false;
        return TIERS_NO_MEMORY;
    }
    return 0;
}
