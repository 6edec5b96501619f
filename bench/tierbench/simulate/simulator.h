/* Replays a trace through one eviction policy and counts the misses. It uses the hot tier's own
 * policy code, but no engine and no I/O. Any thread; each simulation runs on one thread. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATOR_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATOR_H

#include "tierbench/trace/trace.h"
#include "tiers/policy.h"

#include <stdatomic.h>
#include <stdbool.h>

struct simulation {
    const struct trace *trace;
    const struct policy_type *policy;
    uint64_t capacity;
    bool by_bytes;                /* The capacity counts bytes; else every key has size 1 */
    atomic_size_t *requests_done; /* Updated from time to time, for a progress bar; may be NULL */
};

struct simulation_result {
    uint64_t accesses;
    uint64_t misses;
    uint64_t bytes;
    uint64_t missed_bytes;
};

/* Each r or w is an access, and a miss inserts the key. d is skipped. Returns 0, or -1 if out of
 * memory. */
int simulation_run(const struct simulation *simulation, struct simulation_result *ret_result);

#endif
