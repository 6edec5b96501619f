/* Passes requests from other threads to the mover thread, and lets the mover sleep until a request
 * arrives.
 *
 * A caller that needs a flush takes a ticket, a serial number, under the mover's mutex, and waits
 * until that ticket is answered. All other requests only set a flag, and do not wait.
 */
#include "mover/private.h"

#include "base/clock.h"

#include <assert.h>

#define TELL_MS 1000

/* ---- Called from other threads ---- */

/* Wakes the mover. The caller holds the mover's mutex. */
static void wake_locked(struct mover *mover)
{
    mover->requests.woken = true;
    thread_notify(&mover->thread);
}

void mover_wake(struct mover *mover)
{
    thread_lock(&mover->thread);
    wake_locked(mover);
    thread_unlock(&mover->thread);
}

int mover_flush(struct mover *mover)
{
    struct mover_requests *requests = &mover->requests;
    if (!mover->threaded) {
        return mover_flush_run(mover, true);
    }
    struct tiers_position applied;
    tiers_position_applied(mover->tiers, &applied);
    thread_lock(&mover->thread);
    uint64_t ticket = ++requests->flush_wanted;
    requests->flush_goal =
        applied.index > requests->flush_goal ? applied.index : requests->flush_goal;
    thread_notify(&mover->thread);
    while (requests->flush_done < ticket &&
           !(requests->flush_held_back && requests->limit_abandoned)) {
        thread_wait(&mover->thread, NULL);
    }
    int status = requests->flush_done < ticket ? TIERS_STOPPED : requests->flush_status;
    thread_unlock(&mover->thread);
    return status;
}

void mover_flush_soon(struct mover *mover)
{
    thread_lock(&mover->thread);
    mover->requests.flush_soon = true;
    wake_locked(mover);
    thread_unlock(&mover->thread);
}

void tiers_flush_limit(struct tiers *tiers, uint64_t index)
{
    struct mover *mover = tiers->mover;
    dirty_limit(tiers->dirty, index);
    thread_lock(&mover->thread);
    mover->requests.flush_held_back = false;
    wake_locked(mover);
    thread_unlock(&mover->thread);
}

void tiers_flush_limit_abandon(struct tiers *tiers)
{
    struct mover *mover = tiers->mover;
    thread_lock(&mover->thread);
    mover->requests.limit_abandoned = true;
    thread_notify(&mover->thread);
    thread_unlock(&mover->thread);
}

bool mover_ready_or_notify(struct mover *mover)
{
    struct mover_requests *requests = &mover->requests;
    thread_lock(&mover->thread);
    /* Check whether the engine can take more writes. Do so under the mutex that mover_flush_answer
     * also holds, so that its notification after a flush is not lost. */
    bool ready = engine_ready(mover->tiers);
    if (!ready && !requests->ready_wanted) {
        requests->ready_wanted = true;
        thread_notify(&mover->thread);
    }
    thread_unlock(&mover->thread);
    return ready;
}

void mover_report_damage(struct mover *mover, const struct cold_location *location)
{
    struct mover_requests *requests = &mover->requests;
    if (location->segment != 0) {
        damaged_segment_note(mover, location->segment, DAMAGED_SEGMENT_UNTRIED);
    }
    thread_lock(&mover->thread);
    requests->has_met_segment |= location->segment != 0;
    if (requests->damaged++ == 0) {
        requests->damaged_location = *location;
    }
    wake_locked(mover);
    thread_unlock(&mover->thread);
}

/* ---- Called from the mover thread ---- */

/* Whether a caller waits for a flush that may run now. A flush may not go beyond the log index that
 * the program has set with tiers_flush_limit. The mover's mutex must be held. */
static bool flush_is_wanted(const struct mover_requests *requests)
{
    return requests->flush_done < requests->flush_wanted && !requests->flush_held_back;
}

/* Sleeps until a request arrives, the thread must stop, or `ms_max` has passed. The caller holds
 * the mover's mutex. */
static void request_sleep(struct mover *mover, uint64_t ms_max)
{
    struct mover_requests *requests = &mover->requests;
    const struct timespec until = clock_deadline(ms_max);
    while (!mover->thread.stopping && !requests->woken && !flush_is_wanted(requests) &&
           thread_wait(&mover->thread, &until)) {
    }
    requests->woken = false;
}

bool mover_requests_await(struct mover *mover, uint64_t ms_max)
{
    thread_lock(&mover->thread);
    if (ms_max > 0) {
        request_sleep(mover, ms_max);
    }
    thread_unlock(&mover->thread);
    return !mover->thread.stopping;
}

bool mover_is_called(struct mover *mover)
{
    const struct mover_requests *requests = &mover->requests;
    thread_lock(&mover->thread);
    bool called = mover->thread.stopping || flush_is_wanted(requests);
    thread_unlock(&mover->thread);
    return called || atomic_load(&mover->tiers->stopped) != 0;
}

bool mover_flush_wanted(struct mover *mover, uint64_t *ret_ticket)
{
    thread_lock(&mover->thread);
    *ret_ticket = mover->requests.flush_wanted;
    bool wanted = flush_is_wanted(&mover->requests);
    thread_unlock(&mover->thread);
    return wanted;
}

bool mover_flush_urgent(struct mover *mover)
{
    thread_lock(&mover->thread);
    bool urgent = mover->requests.ready_wanted || mover->requests.flush_soon;
    thread_unlock(&mover->thread);
    return urgent;
}

bool mover_flush_held_back(struct mover *mover)
{
    struct tiers_position durable;
    tiers_position_durable(mover->tiers, &durable);
    thread_lock(&mover->thread);
    /* tiers_flush_limit sets the highest log index that may be flushed. Check that limit under the
     * mutex, so that a concurrent change is not missed. */
    bool is_short = durable.index < mover->requests.flush_goal;
    mover->requests.flush_held_back = is_short && dirty_held_back(mover->tiers->dirty);
    if (mover->requests.limit_abandoned) {
        thread_notify(&mover->thread);
    }
    thread_unlock(&mover->thread);
    return is_short;
}

void mover_flush_answer(struct mover *mover, uint64_t ticket, int status)
{
    struct mover_requests *requests = &mover->requests;
    const struct tiers_options *options = &mover->tiers->options;
    thread_lock(&mover->thread);
    assert(ticket <= requests->flush_wanted);
    requests->flush_soon = requests->flush_soon && status != 0;
    if (requests->flush_done < ticket) {
        requests->flush_done = ticket;
        requests->flush_status = status;
        thread_notify(&mover->thread);
    }
    bool ready = requests->ready_wanted && engine_ready(mover->tiers);
    requests->ready_wanted = requests->ready_wanted && !ready;
    thread_unlock(&mover->thread);
    if (ready && options->on_ready != NULL) {
        options->on_ready(options->context);
    }
}

void mover_damage_tell(struct mover *mover)
{
    struct mover_requests *requests = &mover->requests;
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    thread_lock(&mover->thread);
    const bool has_met_segment = requests->has_met_segment;
    const uint64_t damaged = now_ms >= requests->tell_ms ? requests->damaged : 0;
    const struct cold_location location = requests->damaged_location;
    requests->has_met_segment = false;
    requests->damaged -= damaged;
    requests->tell_ms = damaged > 0 ? now_ms + TELL_MS : requests->tell_ms;
    thread_unlock(&mover->thread);
    if (has_met_segment) {
        mover_compact_soon(mover);
    }
    if (damaged > 0 && location.segment == 0) {
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "warm_item_damaged",
                     "%llu reads met values in the warm tier that fail their check",
                     (unsigned long long)damaged);
    } else if (damaged > 0) {
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "cold_record_damaged",
                     "%llu reads met damaged records, first in segment %016llx at offset %llu",
                     (unsigned long long)damaged, (unsigned long long)location.segment,
                     (unsigned long long)location.offset);
    }
}
