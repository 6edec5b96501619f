/* A time series of this process's read and write rates, write latency and replication lag. It
 * covers the last hour in steps of ten seconds. The functions are thread-safe. */
#ifndef TIERKV_CORE_MONITOR_SERIES_H
#define TIERKV_CORE_MONITOR_SERIES_H

#include "cluster/replica/status.h"
#include "tiers/tiers.h"

#define SERIES_STEP_MS 10000
#define SERIES_STEPS   360

struct series_step {
    uint64_t time_ms;                          /* Unix time at the end of the step */
    double reads[TIERS_TIER_COLD + 1], writes; /* Per second; reads by tier */
    uint64_t write_p50_us, write_p99_us;       /* Write latency; 0 if this node served no write */
    /* On a leader, how many committed entries each other member lacked at the end of the step. */
    size_t n_peers;
    uint64_t peer_ids[REPLICA_MEMBERS_MAX];
    uint32_t peer_lags[REPLICA_MEMBERS_MAX];
};

/* Appends a step, and drops the oldest if there are more than SERIES_STEPS. If the clock was set
 * back, also drops the steps that now lie in the future. */
void series_add(const struct series_step *step);
/* Copies the first step that ended after `after_ms` to *ret_step. Returns false if there is none.
 */
bool series_next(uint64_t after_ms, struct series_step *ret_step);

#endif
