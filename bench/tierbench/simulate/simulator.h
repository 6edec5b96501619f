/* Replays a trace through one eviction policy and counts the misses. It uses the hot tier's own
 * policy code, but no engine. Any thread; each simulation runs on one thread.
 *
 * - Each read and write is an access. A miss inserts the key.
 * - A write with another size replaces the entry, as in the hot tier. It still counts as a hit.
 * - A write sets, clears or keeps the TTL. An access after its end is a miss. An expired entry keeps its
 *   room until then, or until it is evicted.
 * - A delete removes the entry, and is no access.
 */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATOR_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATOR_H

#include "tierbench/trace/trace.h"
#include "tiers/policy.h"

#include <stdatomic.h>
#include <stdbool.h>

#define SIMULATION_PARTS_MAX 20

struct simulation {
    const struct trace *trace;
    const struct policy_type *policy;
    uint64_t capacity;
    bool by_bytes;            /* The capacity counts bytes; else every key has size 1 */
    uint64_t warmup_requests; /* They fill the cache and are not counted; fewer than all */
    bool ignores_deletes;
    bool ignores_ttls;
    bool counts_only_reads; /* Writes change the cache, but are neither accesses nor misses */
    uint64_t hash_seed;     /* Other than 0: the policy sees other hashes of the keys */
    _Atomic uint64_t *requests_done; /* Updated from time to time, for a progress bar; or NULL */
    int (*cancelled)(void);          /* Asked from time to time; or NULL */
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

/* The requests after the warm-up are cut into this number of equal parts, and part `i` ends before
 * this request. */
size_t simulation_parts(const struct trace *trace, uint64_t warmup);
uint64_t simulation_part_end(const struct trace *trace, uint64_t warmup, size_t i);

/* Returns 0, -ECANCELED, or another negative errno for trace_explain(). */
int simulation_run(const struct simulation *simulation, struct simulation_result *ret_result);

#endif
