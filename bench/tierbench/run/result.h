/* The measurements of one eviction policy in one round (repetition) of `tierbench run`. A run first
 * loads all keys into the engine, then sends warm-up requests, and then measures. The struct has no
 * pointers, because one process writes it and another one reads it. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_RESULT_H
#define TIERKV_BENCH_TIERBENCH_RUN_RESULT_H

#include "tierbench/base/latency.h"
#include "tierbench/run/options.h"
#include "tierbench/run/series.h"

/* Indexes into run_result.latencies. The first three are for reads, by the tier that answered (enum
 * tiers_tier). The last is for writes. */
#define RUN_CALLS_READ 3
#define RUN_CALL_WRITE RUN_CALLS_READ
#define RUN_CALLS      (RUN_CALLS_READ + 1)

/* Bytes of the keys and values that clients put, and bytes written to files because of them. */
struct run_written {
    uint64_t put_bytes;
    uint64_t disk_bytes;
};

struct run_result {
    char policy[RUN_POLICY_BYTES_MAX];
    bool complete; /* False if the run failed; the other fields are then invalid */
    double load_seconds;
    double seconds; /* Length of the measurement */
    struct latency latencies[RUN_CALLS];
    uint64_t sent; /* Requests sent, including the warm-up */
    /* Share of all keys that the workload covers; 1 unless its trace has only a sample of the keys.
     */
    double sample_share;
    uint64_t absent;                  /* Reads of keys that the trace had deleted */
    struct tiers_stats before, after; /* The engine's counters before and after measuring */
    /* Bytes written during the initial loading of all keys, until these were durable. */
    struct run_written loading;
    /* Bytes written during warm-up and measurement, including the final flush. */
    struct run_written running;
    /* disk_bytes uses the kernel's I/O accounting. If false, it comes from the engine's counters
     * alone, and omits the overhead of LMDB's pages. */
    bool written_by_kernel;
    /* Growth of the process's anonymous memory since before the engine was opened. */
    uint64_t memory_bytes;
    uint64_t mapped_bytes;
    uint64_t late_ns; /* With --speed: the longest delay of a request behind its planned time */
    /* `model` is valid: it has the workload's data sizes and hit-rate curves, for cost estimates.
     */
    bool modelled;
    struct tiers_cost_input model;
    /* Seconds between two entries of `samples`. Doubles whenever the array is full and every second
     * entry is dropped. */
    double sample_interval;
    /* Length of `samples`: snapshots of the counters, from the first request to the last. */
    size_t n_samples;
    struct run_sample samples[];
};

#endif
