/* The profiler: watches the load on its own thread.
 *
 * It feeds the sampled accesses of readers and applier into the cache model, and keeps the hits of
 * the last minutes. For the policy "auto" it also chooses the policy of the hot tier; the mover then
 * makes the switch. The sample rates of the model bound its time. The number of tracked keys bounds
 * its memory to about 10 MiB.
 *
 * It is not part of the mover: one step of the mover may wait for a disk for seconds, and samples
 * would be lost.
 */
#ifndef TIERS_PROFILER_PROFILER_H
#define TIERS_PROFILER_PROFILER_H

#include "engine.h"

struct profiler;

/* `policy` is the current one. `automatic`: the profiler may switch it. Without `curve` it samples
 * nothing, and `automatic` must be false. 0 or TIERS_NO_MEMORY. */
struct profiler_options {
    const struct policy_type *policy;
    bool automatic;
    bool curve;
};
int profiler_open(struct tiers *tiers, const struct profiler_options *options,
                  struct profiler **ret_profiler);
int profiler_start(struct profiler *profiler);
/* Stops the thread if it runs, and frees everything. The mover must have stopped before. */
void profiler_close(struct profiler *profiler);

/* Profiler thread, or a test without one. */
void profiler_step(struct profiler *profiler);
/* For a simulation without the thread: takes a step if one is due by the clock. */
void profiler_simulate(struct profiler *profiler);

/* Any thread. */
void profiler_curve(struct profiler *profiler, struct tiers_curve *ret_curve);
/* Any thread. Fills in the recent hits and the policy. */
void profiler_placement(struct profiler *profiler, struct tiers_placement *placement);

/* Any thread. Counts reads of a scan. They show in the hits, but not in engine_counters_sum, which placement goes by. */
void profiler_scanned(struct profiler *profiler, enum tiers_tier tier, uint64_t n);

/* Any thread. Fills in the profiler's counters, and adds the reads of scans to the hits. */
void profiler_stats(struct profiler *profiler, struct tiers_stats *stats);

/* Mover. Returns the policy to switch the hot tier to, or NULL. After a try, call
 * profiler_policy_switched. */
const struct policy_type *profiler_policy_wanted(struct profiler *profiler);
/* `error`: 0, or why the hot tier has kept its policy. */
void profiler_policy_switched(struct profiler *profiler, int error);

#endif
