/* One measurement ("run") of the tier engine with one eviction policy, and the state that its
 * threads share. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_ENGINE_H
#define TIERKV_BENCH_TIERBENCH_RUN_ENGINE_H

#include "tierbench/run/result.h"

#include <pthread.h>
#include <stdatomic.h>

enum run_phase { RUN_WARMUP, RUN_MEASURE, RUN_STOP };

struct run {
    const struct run_options *options;
    struct source *source;
    struct tiers *tiers;
    _Atomic int phase;
    _Atomic bool failed;
    /* When the requests began. The timestamps of a replayed trace count from this time. */
    uint64_t began_ns;

    pthread_mutex_t lock; /* Held while a thread applies writes to the engine */
    pthread_cond_t ready; /* Signalled when the engine accepts writes again */
    uint64_t next_index;
    uint64_t next_version;
    uint64_t put_bytes;
    unsigned char *value;    /* Buffer for the value of the current write */
    _Atomic uint64_t writes; /* Puts and deletes */
};

/* Measures the engine with the eviction policy `policy`. `warm_dir` and `cold_dir` must be empty.
 * Fills in `result`, which has room for `samples_max` samples. Shows the progress if stderr is a
 * terminal. Returns false after a message on stderr. */
bool run_engine(const struct run_options *options, struct source *source, const char *policy,
                const char *warm_dir, const char *cold_dir, struct run_result *result,
                size_t samples_max);

/* Prints the first failure and ends the run. Any thread. */
void run_fail(struct run *run, const char *what, const char *why);

/* Puts or deletes the keys [first, first + n) in one atomic batch. Waits while the engine accepts
 * no writes. Any thread may call this. */
void run_write(struct run *run, uint64_t first, uint64_t n, bool put);

#endif
