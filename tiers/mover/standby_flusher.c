/* The standby is a thread that flushes while the mover thread is blocked on the cold disk. Without
 * flushes, writes would soon stop, although they do not need that disk.
 *
 * The standby runs only while the cold disk is suspended. A blocked mover may hold a snapshot of
 * the warm tier. LMDB then cannot reuse pages, so its file grows, and that file never shrinks. The
 * standby therefore stops flushing once the file has grown by warm_bytes, or by GROWTH_BYTES_MIN if
 * that is more.
 *
 * Failures: if the thread cannot start, writes wait for the cold disk.
 */
#include "mover/private.h"
#include "mover/producer.h"

#define GROWTH_BYTES_MIN (256ull << 20)
#define PAUSE_MS         10

void mover_cold_enter(struct mover *mover)
{
    if (mover->standby.takes_turns) {
        pthread_mutex_unlock(&mover->standby.turn);
    }
}

void mover_cold_leave(struct mover *mover)
{
    if (mover->standby.takes_turns) {
        pthread_mutex_lock(&mover->standby.turn);
    }
}

int mover_scan_open(struct mover *mover, uint64_t id, struct cold_scan **ret_scan)
{
    mover_cold_enter(mover);
    int error = cold_scan_open(mover->tiers->cold, id, ret_scan);
    mover_cold_leave(mover);
    return error;
}

void mover_scan_close(struct mover *mover, struct cold_scan *scan)
{
    mover_cold_enter(mover);
    cold_scan_close(scan);
    mover_cold_leave(mover);
}

bool mover_producer_await(struct mover *mover, struct producer *producer, unsigned n)
{
    mover_cold_enter(mover);
    bool made = producer_await(producer, n);
    mover_cold_leave(mover);
    return made;
}

unsigned mover_producer_stop(struct mover *mover, struct producer *producer)
{
    mover_cold_enter(mover);
    unsigned n = producer_stop(producer);
    mover_cold_leave(mover);
    return n;
}

static uint64_t file_bytes(const struct mover *mover)
{
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    return usage.file_bytes;
}

static void standby_run(void *argument)
{
    struct mover *mover = argument;
    struct mover_standby *standby = &mover->standby;
    uint64_t growth_bytes = mover->tiers->budgets.warm_bytes;
    uint64_t bytes_max =
        file_bytes(mover) + (growth_bytes > GROWTH_BYTES_MIN ? growth_bytes : GROWTH_BYTES_MIN);
    for (bool flushed = true; thread_pause(&standby->thread, flushed ? 0 : PAUSE_MS);) {
        flushed = false;
        if (file_bytes(mover) < bytes_max && pthread_mutex_trylock(&standby->turn) == 0) {
            flushed = mover_flush_step(mover, false);
            pthread_mutex_unlock(&standby->turn);
        }
    }
}

void mover_standby_start(struct mover *mover)
{
    if (mover->threaded && !mover->standby.thread.started) {
        (void)thread_start(&mover->standby.thread, "tiers deputy", standby_run, mover);
    }
}

void mover_standby_stop(struct mover *mover)
{
    thread_stop(&mover->standby.thread);
}
