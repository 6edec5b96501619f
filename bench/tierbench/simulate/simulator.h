/* Replays a trace through one eviction policy and counts the misses. It uses the hot tier's own
 * policy code, but no engine. Any thread; each simulation runs on one thread.
 *
 * - Each read and write is an access. A miss inserts the key.
 * - A write with another size replaces the entry, as in the hot tier. It still counts as a hit.
 * - A write sets, clears or keeps the TTL. An access after the TTL has ended is a miss. An expired
 *   entry keeps its room until that access, or until it is evicted.
 * - A delete removes the entry, and is no access.
 */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATOR_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATOR_H

#include "tierbench/trace/trace.h"
#include "tiers/policy.h"

#include <stdatomic.h>

#define SIMULATION_PARTS_MAX 20

struct simulation {
    const struct trace *trace;
    const struct policy_type *policy;
    uint64_t capacity;
    bool by_bytes; /* The capacity counts bytes; else every key has size 1 */
    /* Requests that only fill the cache and are not counted. Must be fewer than the trace has. */
    uint64_t warmup_requests;
    bool ignores_deletes;
    bool ignores_ttls;
    bool counts_only_reads; /* Writes change the cache, but are neither accesses nor misses */
    uint64_t hash_seed;     /* If not 0, this seed is mixed into the key hashes */
    _Atomic uint64_t *requests_done; /* Updated from time to time, for a progress bar; or NULL */
    /* Optional callback that is polled; a result other than 0 stops the simulation. */
    int (*cancelled)(void);
};

struct simulation_result {
    uint64_t accesses;
    uint64_t misses;
    uint64_t bytes;
    uint64_t missed_bytes;
    uint64_t expired; /* Misses that found an expired entry */
    uint64_t refused; /* Entries that would fit, but that the policy did not admit */
    struct simulation_part {
        uint64_t accesses;
        uint64_t misses;
    } parts[SIMULATION_PARTS_MAX];
};

/* The requests after the warm-up are split into equal parts. simulation_parts() returns the number
 * of parts. simulation_part_end() returns the number of the first request after part `i`. */
size_t simulation_parts(const struct trace *trace, uint64_t warmup);
uint64_t simulation_part_end(const struct trace *trace, uint64_t warmup, size_t i);

/* Runs one simulation. Returns 0, -ECANCELED, or another negative errno for trace_explain(). */
int simulation_run(const struct simulation *simulation, struct simulation_result *ret_result);

#endif
