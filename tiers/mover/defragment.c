/* Defragmentation on request: frees unused space on both disks (see include/tiers/defragment.h).
 * Runs on the mover thread, except for the two public functions. One *round* has four phases:
 *
 * - FLUSH waits until the changes before the request are flushed.
 * - ORDER has compaction merge the scattered cold segments by key.
 * - COLD has compaction rewrite the other segments that are partly dead or older than packs.
 * - WARM merges the runs of the warm tier, and frees its unused pages.
 *
 * A round gets one step in each step of the mover, so neither the round nor other work can starve.
 *
 * Failures: a phase that fails ends, and the next phase follows, because a full cold disk must not
 * keep the SSD from shrinking. The round reports its first failure. A mover that hangs cannot
 * answer, so tiers_defragment_status detects that and fails the request.
 */
#include "tiers/defragment.h"

#include "mover/private.h"
#include "warm/lmdb/holes.h"

#include <assert.h>

/* A phase fails with TIERS_BUSY after it was blocked for this long, by an open checkpoint (a
 * snapshot of the store that is being copied) or by flushes that make no progress. */
#define HELD_UP_MS_MAX 30000
/* If a step of the mover takes longer than this, a disk is assumed to hang. */
#define STEP_MS_MAX 120000

/* The step function of a phase returns 0 when the phase is complete, a negative error, or one of
 * these. PHASE_GOES_ON asks for the next step at once, and PHASE_RESTS for a later step.
 * PHASE_IS_HELD_UP means that the phase is blocked. */
enum { PHASE_GOES_ON = 1, PHASE_RESTS, PHASE_IS_HELD_UP };

/* ---- Public functions, for any thread ---- */

uint64_t tiers_defragment(struct tiers *tiers)
{
    struct mover *mover = tiers->mover;
    struct mover_defragment *defragment = &mover->defragment;
    const uint64_t now_ms = engine_now_ms(tiers);
    thread_lock(&mover->thread);
    if (defragment->ticket_wanted == defragment->ticket_answered) {
        defragment->stepped_ms = now_ms;
        defragment->ticket_wanted++;
    } else if (defragment->ticket_wanted == defragment->ticket_begun) {
        defragment->ticket_wanted++;
    }
    const uint64_t ticket = defragment->ticket_wanted;
    thread_unlock(&mover->thread);
    mover_wake(mover);
    return ticket;
}

/* Returns an error if the mover may never answer: the engine has stopped, or a disk hangs.
 * Otherwise returns 0. The caller holds the mover's mutex. */
static int obstacle_find(struct tiers *tiers, uint64_t now_ms)
{
    if (atomic_load(&tiers->stopped) != 0) {
        return TIERS_STOPPED;
    }
    return atomic_load(&cold_health_of(tiers->cold)->suspended) ||
                   now_ms > tiers->mover->defragment.stepped_ms + STEP_MS_MAX
               ? TIERS_IO
               : 0;
}

int tiers_defragment_status(struct tiers *tiers, uint64_t ticket)
{
    struct mover *mover = tiers->mover;
    struct mover_defragment *defragment = &mover->defragment;
    const uint64_t now_ms = engine_now_ms(tiers);
    thread_lock(&mover->thread);
    const int obstacle = obstacle_find(tiers, now_ms);
    if (obstacle != 0 && defragment->ticket_answered < defragment->ticket_wanted) {
        defragment->ticket_answered = defragment->ticket_wanted;
        defragment->answer = obstacle;
    }
    const int status = ticket == 0 || ticket > defragment->ticket_wanted ? TIERS_INVALID
                       : ticket > defragment->ticket_answered            ? TIERS_PENDING
                                                                         : defragment->answer;
    thread_unlock(&mover->thread);
    return status;
}

/* ---- One step of work for each phase ---- */

static int flush_step(struct mover *mover)
{
    struct tiers_position durable;
    tiers_position_durable(mover->tiers, &durable);
    if (durable.index >= mover->defragment.flush_goal) {
        return 0;
    }
    if (tiers_no_space(mover->tiers)) {
        return TIERS_NO_SPACE;
    }
    const bool has_moved = durable.index != mover->defragment.durable_seen;
    mover->defragment.durable_seen = durable.index;
    return has_moved ? PHASE_RESTS : PHASE_IS_HELD_UP;
}

static int cold_step(struct mover *mover)
{
    if (atomic_load(&cold_health_of(mover->tiers->cold)->suspended)) {
        return TIERS_IO;
    }
    if (atomic_load(&mover->tiers->exports) != 0) {
        return PHASE_IS_HELD_UP;
    }
    const bool more = mover_compact_step(mover);
    const int status = mover->defragment.phase == DEFRAGMENT_ORDER
                           ? mover_order_status(mover)
                           : mover_compact_thorough_status(mover);
    if (status != TIERS_PENDING) {
        return status;
    }
    return more ? PHASE_GOES_ON : PHASE_RESTS;
}

/* Returns the status of the WARM phase. This function only polls: mover/merge.c merges the warm
 * tier's sorted runs, and frees its pages. */
static int warm_step(struct mover *mover)
{
    const int status = mover_merge_all_status(mover);
    if (status != TIERS_PENDING) {
        return status;
    }
    return warm_is_pinned(mover->tiers->warm) ? PHASE_IS_HELD_UP : PHASE_RESTS;
}

static int phase_step(struct mover *mover)
{
    if (mover->defragment.phase == DEFRAGMENT_FLUSH) {
        return flush_step(mover);
    }
    if (mover->defragment.phase == DEFRAGMENT_WARM) {
        return warm_step(mover);
    }
    return cold_step(mover);
}

/* ---- Beginning a round, advancing through its phases, and answering the request ---- */

/* Notes that the mover is alive, and begins a round if a request waits. Returns whether a round is
 * under way. */
static bool round_continue(struct mover *mover)
{
    struct mover_defragment *defragment = &mover->defragment;
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    thread_lock(&mover->thread);
    assert(defragment->ticket_begun <= defragment->ticket_wanted &&
           defragment->ticket_answered <= defragment->ticket_wanted);
    const bool begins = defragment->phase == DEFRAGMENT_IDLE &&
                        defragment->ticket_begun < defragment->ticket_wanted;
    defragment->ticket_begun = begins ? defragment->ticket_wanted : defragment->ticket_begun;
    defragment->stepped_ms = now_ms;
    thread_unlock(&mover->thread);
    if (begins) {
        struct tiers_position applied;
        tiers_position_applied(mover->tiers, &applied);
        defragment->phase = DEFRAGMENT_FLUSH;
        defragment->flush_goal = applied.index;
        defragment->free_ms = now_ms;
        defragment->failure = 0;
        mover_flush_soon(mover);
    }
    return defragment->phase != DEFRAGMENT_IDLE;
}

static void round_end(struct mover *mover)
{
    struct mover_defragment *defragment = &mover->defragment;
    defragment->phase = DEFRAGMENT_IDLE;
    if (defragment->failure != 0) {
        engine_event(mover->tiers, TIERS_EVENT_WARNING, "defragment_failed",
                     "not all unused space was freed: %s",
                     defragment->failure == TIERS_BUSY ? "a checkpoint is open, or flushes wait"
                                                       : tiers_strerror(defragment->failure));
    }
    thread_lock(&mover->thread);
    if (defragment->ticket_answered < defragment->ticket_begun) {
        defragment->ticket_answered = defragment->ticket_begun;
        defragment->answer = defragment->failure;
    }
    thread_unlock(&mover->thread);
}

static void phase_end(struct mover *mover, int status)
{
    struct mover_defragment *defragment = &mover->defragment;
    assert(defragment->phase != DEFRAGMENT_IDLE && status <= 0);
    defragment->failure = defragment->failure != 0 ? defragment->failure : status;
    if (defragment->phase == DEFRAGMENT_FLUSH) {
        defragment->phase = DEFRAGMENT_ORDER;
        mover_order_ask(mover);
    } else if (defragment->phase == DEFRAGMENT_ORDER) {
        defragment->phase = DEFRAGMENT_COLD;
        mover_order_end(mover);
        mover_compact_thorough_begin(mover);
    } else if (defragment->phase == DEFRAGMENT_COLD) {
        defragment->phase = DEFRAGMENT_WARM;
        mover_compact_thorough_end(mover);
        mover_merge_all(mover);
    } else {
        round_end(mover);
    }
}

bool mover_defragment_step(struct mover *mover)
{
    struct mover_defragment *defragment = &mover->defragment;
    if (!round_continue(mover)) {
        return false;
    }
    int status = phase_step(mover);
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    if (status != PHASE_IS_HELD_UP) {
        defragment->free_ms = now_ms;
    } else if (now_ms - defragment->free_ms >= HELD_UP_MS_MAX) {
        status = TIERS_BUSY;
    }
    if (status <= 0) {
        phase_end(mover, status);
    }
    return status <= 0 || status == PHASE_GOES_ON;
}
