/* What other threads ask of the mover, and its sleep until they do.
 *
 * A caller that needs a flush takes a ticket under the mutex, and waits for the answer. All others
 * leave a note, and do not wait.
 */
#include "mover/private.h"

#include "base/clock.h"

#include <assert.h>
#include <errno.h>

void mover_requests_open(struct mover *mover)
{
    clock_condition_init(&mover->requests.cond);
}

void mover_requests_close(struct mover *mover)
{
    pthread_cond_destroy(&mover->requests.cond);
}

/* ---- Called from other threads ---- */

void mover_requests_stop(struct mover *mover)
{
    pthread_mutex_lock(&mover->mutex);
    mover->requests.stop = true;
    pthread_cond_broadcast(&mover->requests.cond);
    pthread_mutex_unlock(&mover->mutex);
}

/* Needs the mutex. */
static void thread_rouse(struct mover_requests *requests)
{
    requests->woken = true;
    pthread_cond_broadcast(&requests->cond);
}

void mover_wake(struct mover *mover)
{
    pthread_mutex_lock(&mover->mutex);
    thread_rouse(&mover->requests);
    pthread_mutex_unlock(&mover->mutex);
}

int mover_flush(struct mover *mover)
{
    struct mover_requests *requests = &mover->requests;
    if (!mover->threaded) {
        return mover_flush_run(mover, true);
    }
    struct tiers_position applied;
    tiers_position_applied(mover->tiers, &applied);
    pthread_mutex_lock(&mover->mutex);
    uint64_t ticket = ++requests->flush_wanted;
    requests->flush_goal =
        applied.index > requests->flush_goal ? applied.index : requests->flush_goal;
    pthread_cond_broadcast(&requests->cond);
    while (requests->flush_done < ticket &&
           !(requests->flush_held_back && requests->limit_abandoned)) {
        pthread_cond_wait(&requests->cond, &mover->mutex);
    }
    int status = requests->flush_done < ticket ? TIERS_STOPPED : requests->flush_status;
    pthread_mutex_unlock(&mover->mutex);
    return status;
}

void mover_flush_soon(struct mover *mover)
{
    pthread_mutex_lock(&mover->mutex);
    mover->requests.flush_soon = true;
    thread_rouse(&mover->requests);
    pthread_mutex_unlock(&mover->mutex);
}

void tiers_flush_limit(struct tiers *tiers, uint64_t index)
{
    struct mover *mover = tiers->mover;
    dirty_limit(tiers->dirty, index);
    pthread_mutex_lock(&mover->mutex);
    mover->requests.flush_held_back = false;
    thread_rouse(&mover->requests);
    pthread_mutex_unlock(&mover->mutex);
}

void tiers_flush_limit_abandon(struct tiers *tiers)
{
    struct mover *mover = tiers->mover;
    pthread_mutex_lock(&mover->mutex);
    mover->requests.limit_abandoned = true;
    pthread_cond_broadcast(&mover->requests.cond);
    pthread_mutex_unlock(&mover->mutex);
}

bool mover_ready_or_notify(struct mover *mover)
{
    struct mover_requests *requests = &mover->requests;
    pthread_mutex_lock(&mover->mutex);
    /* Asks again under the mutex that mover_flush_answer holds, so that no notification is lost. */
    bool ready = engine_ready(mover->tiers);
    if (!ready && !requests->ready_wanted) {
        requests->ready_wanted = true;
        pthread_cond_broadcast(&requests->cond);
    }
    pthread_mutex_unlock(&mover->mutex);
    return ready;
}

void mover_report_damage(struct mover *mover, const struct cold_location *location)
{
    struct mover_requests *requests = &mover->requests;
    pthread_mutex_lock(&mover->mutex);
    if (requests->damaged++ == 0) {
        requests->damaged_location = *location;
    }
    thread_rouse(requests);
    pthread_mutex_unlock(&mover->mutex);
}

/* ---- The mover's own thread ---- */

/* Needs the mutex. */
static bool flush_is_wanted(const struct mover_requests *requests)
{
    return requests->flush_done < requests->flush_wanted && !requests->flush_held_back;
}

/* Needs the mutex. */
static void request_sleep(struct mover *mover, uint64_t ms_max)
{
    struct mover_requests *requests = &mover->requests;
    const struct timespec until = clock_deadline(ms_max);
    int rc = 0;
    while (rc == 0 && !requests->stop && !requests->woken && !flush_is_wanted(requests)) {
        rc = pthread_cond_timedwait(&requests->cond, &mover->mutex, &until);
    }
    assert(rc == 0 || rc == ETIMEDOUT);
    requests->woken = false;
}

bool mover_requests_await(struct mover *mover, uint64_t ms_max)
{
    pthread_mutex_lock(&mover->mutex);
    if (ms_max > 0) {
        request_sleep(mover, ms_max);
    }
    bool stop = mover->requests.stop;
    pthread_mutex_unlock(&mover->mutex);
    return !stop;
}

bool mover_is_called(struct mover *mover)
{
    const struct mover_requests *requests = &mover->requests;
    pthread_mutex_lock(&mover->mutex);
    bool called = requests->stop || flush_is_wanted(requests);
    pthread_mutex_unlock(&mover->mutex);
    return called || atomic_load(&mover->tiers->stopped) != 0;
}

bool mover_flush_wanted(struct mover *mover, uint64_t *ret_ticket)
{
    pthread_mutex_lock(&mover->mutex);
    *ret_ticket = mover->requests.flush_wanted;
    bool wanted = flush_is_wanted(&mover->requests);
    pthread_mutex_unlock(&mover->mutex);
    return wanted;
}

bool mover_flush_urgent(struct mover *mover)
{
    pthread_mutex_lock(&mover->mutex);
    bool urgent = mover->requests.ready_wanted || mover->requests.flush_soon;
    pthread_mutex_unlock(&mover->mutex);
    return urgent;
}

bool mover_flush_held_back(struct mover *mover)
{
    struct tiers_position durable;
    tiers_position_durable(mover->tiers, &durable);
    pthread_mutex_lock(&mover->mutex);
    /* Asks under the mutex, so that a limit that rises meanwhile is not missed. */
    bool is_short = durable.index < mover->requests.flush_goal;
    mover->requests.flush_held_back = is_short && dirty_held_back(mover->tiers->dirty);
    if (mover->requests.limit_abandoned) {
        pthread_cond_broadcast(&mover->requests.cond);
    }
    pthread_mutex_unlock(&mover->mutex);
    return is_short;
}

void mover_flush_answer(struct mover *mover, uint64_t ticket, int status)
{
    struct mover_requests *requests = &mover->requests;
    const struct tiers_options *options = &mover->tiers->options;
    pthread_mutex_lock(&mover->mutex);
    requests->flush_soon = requests->flush_soon && status != 0;
    if (requests->flush_done < ticket) {
        requests->flush_done = ticket;
        requests->flush_status = status;
        pthread_cond_broadcast(&requests->cond);
    }
    bool ready = requests->ready_wanted && engine_ready(mover->tiers);
    requests->ready_wanted = requests->ready_wanted && !ready;
    pthread_mutex_unlock(&mover->mutex);
    if (ready && options->on_ready != NULL) {
        options->on_ready(options->context);
    }
}

void mover_damage_tell(struct mover *mover)
{
    pthread_mutex_lock(&mover->mutex);
    uint64_t damaged = mover->requests.damaged;
    struct cold_location location = mover->requests.damaged_location;
    mover->requests.damaged = 0;
    pthread_mutex_unlock(&mover->mutex);
    if (damaged > 0 && location.segment == 0) {
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "warm_item_damaged",
                     "%llu reads met values in the warm tier that fail their check",
                     (unsigned long long)damaged);
    } else if (damaged > 0) {
        engine_event(mover->tiers, TIERS_EVENT_ERROR, "cold_record_damaged",
                     "%llu reads met damaged records, first in segment %016llx at offset %llu",
                     (unsigned long long)damaged, (unsigned long long)location.segment,
                     (unsigned long long)location.offset);
        mover_trouble_note(mover, location.segment, false);
    }
}
