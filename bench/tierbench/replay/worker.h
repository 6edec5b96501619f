/* A thread of `tierbench replay`, and the state that its threads share. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_WORKER_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_WORKER_H

#include "tierbench/replay/counts.h"
#include "tierbench/replay/options.h"

#include <stdatomic.h>

enum replay_phase { REPLAY_LOAD, REPLAY_WARMUP, REPLAY_MEASURE, REPLAY_STOP };

struct replay {
    const struct replay_options *options;
    struct source *source;
    uint64_t seed;         /* Of this round */
    uint64_t began_ns;     /* Of its requests; the start of the trace's clock */
    uint64_t ended_ns;     /* With --requests: when the last call ended. Read it after the joins */
    _Atomic uint64_t load; /* Next key to load */
    _Atomic int phase;
    _Atomic bool failed;        /* A message is on stderr */
    _Atomic uint64_t completed; /* Calls with any outcome, for the progress */
    _Atomic uint64_t failures;  /* Those of them that failed */
    uint64_t silence_ns; /* Longest time of the measurement without a good answer; main thread */
};

struct replay_worker;

/* Starts a thread. In REPLAY_LOAD it loads keys until none are left. Else it sends requests until
 * REPLAY_STOP or until none are left. Returns NULL if the replay has failed. */
struct replay_worker *replay_worker_start(struct replay *replay, uint64_t number);

/* Waits for the worker's end, adds its counts, and frees it. `worker` may be NULL. */
void replay_worker_join(struct replay_worker *worker, struct replay_counts *counts);

/* Prints the first failure and ends the replay. Any thread. */
void replay_fail(struct replay *replay, const char *what, const char *why);

#endif
