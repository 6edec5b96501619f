/* A thread of `tierbench replay`, and the state that its threads share. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_WORKER_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_WORKER_H

#include "tierbench/base/latency.h"
#include "tierbench/replay/options.h"

#include <stdatomic.h>

#define REPLAY_STATUS_MAX 600

enum replay_phase { REPLAY_LOAD, REPLAY_WARMUP, REPLAY_MEASURE, REPLAY_STOP };

struct replay {
    const struct replay_options *options;
    struct source *source;
    _Atomic uint64_t load; /* Next key to load */
    _Atomic int phase;
    _Atomic bool failed;        /* A message is on stderr */
    _Atomic uint64_t completed; /* Calls with any outcome, for the progress */
};

enum replay_call { REPLAY_READ, REPLAY_WRITE, REPLAY_CALLS };

/* The outcome of the calls that ended during the measurement. */
struct replay_counts {
    struct latency latencies[REPLAY_CALLS]; /* Of calls with a good answer */
    uint64_t statuses[REPLAY_STATUS_MAX];   /* Final answers by status; 0: no answer */
    uint64_t redirects;
    uint64_t absent; /* 404 where the trace deletes keys, which is no error */
    uint64_t wrong;  /* Values that do not belong to their key */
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
