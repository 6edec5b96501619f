/* The last hour of this process, in steps of ten seconds. Any thread. */
#ifndef TIERKV_CORE_MONITOR_SERIES_H
#define TIERKV_CORE_MONITOR_SERIES_H

#include "cluster/replica/status.h"
#include "tiers/tiers.h"

#define SERIES_STEP_MS 10000
#define SERIES_STEPS   360

struct series_step {
    uint64_t time_ms;                          /* Unix time of its end */
    double reads[TIERS_TIER_COLD + 1], writes; /* A second */
    uint64_t write_p50_us, write_p99_us;       /* 0: this node answered no write */
    /* On a leader: the committed entries that each other member lacked at the end. */
    size_t n_peers;
    uint64_t peer_ids[REPLICA_MEMBERS_MAX];
    uint32_t peer_lags[REPLICA_MEMBERS_MAX];
};

/* Beyond SERIES_STEPS the oldest goes. If the clock was set back, so do the steps that now lie in
 * the future. */
void series_add(const struct series_step *step);
/* The first step that ended after this time. False: there is none. */
bool series_next(uint64_t after_ms, struct series_step *ret_step);

#endif
