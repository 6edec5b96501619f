/* The profiler is a thread that predicts the hot tier's hit rates, and counts the hits of all tiers
 * in the last minutes.
 *
 * It feeds a sample of the reads and writes into the cache model, which simulates each eviction
 * policy at several sizes. With the setting "auto", it also chooses the hot tier's policy; the
 * mover (the engine's thread for background writes) then makes the switch. The sampling rates limit
 * the profiler's processor time. The number of tracked keys limits its memory to about 12 MiB.
 *
 * The same samples feed the outlook (outlook.h), which predicts the reads at other sizes of memory
 * and SSD.
 *
 * The profiler is not part of the mover: one step of the mover may wait for a disk for seconds, and
 * samples would be lost.
 */
#ifndef TIERS_PROFILER_PROFILER_H
#define TIERS_PROFILER_PROFILER_H

#include "engine/engine.h"

struct outlook_view;
struct profiler;

/* `policy` is the hot tier's current eviction policy. If `automatic` is set, the profiler may
 * switch it. `curve` enables the sampling and the prediction of hit rates, and `automatic` requires
 * it. profiler_open and profiler_start return 0 or TIERS_NO_MEMORY. */
struct profiler_options {
    const struct policy_type *policy;
    bool automatic;
    bool curve;
};
[[nodiscard]] int profiler_open(struct tiers *tiers, const struct profiler_options *options,
                                struct profiler **ret_profiler);
[[nodiscard]] int profiler_start(struct profiler *profiler);
/* Stops the thread if it runs, and frees everything. The mover must have stopped before. */
void profiler_close(struct profiler *profiler);

/* Processes the pending samples once, on the caller's thread. For tests and simulations: the
 * profiler's thread must not be running. */
void profiler_step(struct profiler *profiler);
/* Calls profiler_step if a step is due by the engine's clock. For simulations that run without the
 * profiler's thread. */
void profiler_simulate(struct profiler *profiler);

/* Copies the latest predicted hit rates to *ret_curve. Any thread. */
void profiler_curve(struct profiler *profiler, struct tiers_curve *ret_curve);
/* Copies the latest view of the outlook (outlook.h), which is empty without curves. Any thread. */
void profiler_outlook(struct profiler *profiler, struct outlook_view *ret_view);
/* Fills in the hit counts and the eviction policy in `placement`. Any thread. */
void profiler_placement(struct profiler *profiler, struct tiers_placement *placement);

/* Counts `n` reads that a scan of keys has made from `tier`. They appear in the reported hit
 * statistics, but do not affect which tier a value is stored in. Any thread. */
void profiler_scanned(struct profiler *profiler, enum tiers_tier tier, uint64_t n);

/* Notes that a cold hit came from a list that is no scan. Any thread. */
void profiler_cold_listed(struct profiler *profiler);

/* Samples a read by a list that does not look the key up. Any thread. */
void profiler_listed(struct profiler *profiler, uint64_t key_hash,
                     const struct tiers_access *access);

/* Fills in the profiler's counters in `stats`, and adds the reads of scans to the hits. Any thread.
 */
void profiler_stats(struct profiler *profiler, struct tiers_stats *stats);

/* Returns the policy that the hot tier should switch to, or NULL. After attempting the switch, call
 * profiler_policy_switched. Mover thread only. */
const struct policy_type *profiler_policy_wanted(struct profiler *profiler);
/* Reports the result of a policy switch. If `error` is not 0, the hot tier has kept its old policy.
 */
void profiler_policy_switched(struct profiler *profiler, int error);

#endif
