/* Back-pressure: slows writes down when flushes fall behind.
 *
 * A write takes memory until it is flushed: as dirty records in the engine, and as an entry in the
 * log's cache. A node's "pressure" measures the fuller of the two. Followers report their pressure
 * with each answer.
 *
 * The leader limits the rate of its proposals (brake.h) by its own pressure, or by that of the
 * quickest majority. A slower follower holds nobody up. That follower limits the rate at which it
 * applies entries, so that its own clients and watchers see a slowdown instead of a standstill.
 *
 * The hard memory limits stop writes only if flushes hang, or if single writes are very large.
 */
#include "cluster/replica/write/throttle.h"

#include "cluster/replica/replica_private.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/batch.h"

#include "tiers/backlog.h"

/* A follower does not count for the quickest majority if it lacks an entry that was committed this
 * long ago. */
#define CURRENT_MS 250
/* At the same pressure, a follower's rate limit for applying entries is this many times the
 * leader's limit for proposing them. So a follower whose pressure already slows the leader does not
 * fall behind. */
#define APPLYING_FACTOR 2
#define SHORT_PRESSURE  0.75

/* Returns the pressure of the engine's unflushed data, and the limit for that data in
 * *ret_bytes_max. A leader also counts the entries that it has proposed, because it applies them
 * without a rate limit. */
static double engine_pressure(const struct replica *replica, uint64_t *ret_bytes_max)
{
    struct tiers_backlog backlog;
    tiers_backlog(replica->tiers, &backlog);
    for (const struct write_batch *batch = replica->batcher->batches; batch != NULL;
         batch = batch->next) {
        backlog.bytes += batch->bytes;
    }
    *ret_bytes_max = backlog.bytes_max;
    return brake_pressure(backlog.bytes, backlog.bytes_max);
}

static double majority_pressure(struct replica *replica, uint64_t now_ms)
{
    struct throttle *throttle = replica->throttle;
    if (now_ms - throttle->sampled_ms >= CURRENT_MS) {
        throttle->sampled_ms = now_ms;
        throttle->commit_before = throttle->commit_sampled;
        throttle->commit_sampled = replica->driver.raft.commit_index;
    }
    return (double)driver_majority_pressure(&replica->driver, throttle->commit_before) /
           DRIVER_PRESSURE_MAX;
}

void throttle_update(struct replica *replica)
{
    struct throttle *throttle = replica->throttle;
    const uint64_t now_ms = replica_now_ms(replica);
    const uint64_t log_bytes_max = truncate_unflushed_bytes_max(replica);
    uint64_t dirty_bytes_max;
    double engine = engine_pressure(replica, &dirty_bytes_max);
    double log = brake_pressure(truncate_unflushed_bytes(replica), log_bytes_max);
    /* Report no pressure if the disk is full. Waiting frees no space; deletes do, and must not be
     * slowed. */
    if (replica->driver.health == DRIVER_SHORT_OF_SPACE) {
        engine = log = 0;
    }
    throttle->pressure = engine > log ? engine : log;
    driver_set_pressure(&replica->driver, (uint8_t)(throttle->pressure * DRIVER_PRESSURE_MAX));
    if (driver_is_leader(&replica->driver)) {
        const double others = majority_pressure(replica, now_ms);
        brake_update(&throttle->proposals, now_ms,
                     others > throttle->pressure ? others : throttle->pressure,
                     dirty_bytes_max < log_bytes_max ? dirty_bytes_max : log_bytes_max);
        throttle->applying = (struct brake){0};
    } else {
        brake_update(&throttle->applying, now_ms, engine, APPLYING_FACTOR * dirty_bytes_max);
        throttle->proposals = (struct brake){0};
    }
}

uint64_t throttle_until_ms(const struct replica *replica)
{
    const struct driver *driver = &replica->driver;
    if (driver_is_leader(driver)) {
        return replica->batcher->pending.n > 0 ? brake_until_ms(&replica->throttle->proposals) : 0;
    }
    return driver->applied < driver->raft.commit_index
               ? brake_until_ms(&replica->throttle->applying)
               : 0;
}

bool throttle_is_full(struct replica *replica)
{
    return truncate_unflushed_bytes(replica) >= truncate_unflushed_bytes_max(replica) ||
           !tiers_apply_ready(replica->tiers);
}

bool throttle_waits_for_flush(struct replica *replica)
{
    return replica->throttle->pressure > 0 || throttle_is_full(replica);
}

bool throttle_engine_is_short(struct replica *replica)
{
    uint64_t bytes_max;
    return !tiers_apply_ready(replica->tiers) ||
           engine_pressure(replica, &bytes_max) >= SHORT_PRESSURE;
}
