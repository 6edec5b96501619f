/* The worker threads of `tierbench replay`, and the state that they share. Each round writes all
 * keys ("loads" them), warms up, and measures. A call is one request to the cluster, including its
 * redirects. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_WORKER_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_WORKER_H

#include "tierbench/replay/counts.h"
#include "tierbench/replay/options.h"

#include <stdatomic.h>

#define REPLAY_FAILURE_BYTES 800

enum replay_phase { REPLAY_LOAD, REPLAY_WARMUP, REPLAY_MEASURE, REPLAY_STOP };

struct replay {
    const struct replay_options *options;
    struct source *source;
    uint64_t round; /* The current round, counted from 0 */
    uint64_t seed;  /* Random seed of the current round */
    /* When the round's requests began. The timestamps of a replayed trace count from this time. */
    uint64_t began_ns;
    /* With --requests: when the last call ended. Read it only after joining the workers. */
    uint64_t ended_ns;
    _Atomic uint64_t load; /* Next key to load */
    _Atomic int phase;
    _Atomic bool failed; /* A signal or an error ended the replay; an error is already on stderr */
    _Atomic uint64_t completed; /* Calls that have ended, successfully or not */
    _Atomic uint64_t failures;  /* Completed calls that failed */
    _Atomic bool told_of_waiting;
    /* The first message of replay_fail(). Read it only after joining the workers. */
    char failure[REPLAY_FAILURE_BYTES];

    /* Only the main thread uses the following fields, to detect outages of the cluster. */
    uint64_t answered;   /* `completed` minus `failures`, when the main thread last looked */
    uint64_t silent_ns;  /* Time without a successful call, not counting pauses between rounds */
    uint64_t silence_ns; /* Maximum of `silent_ns` during a measurement */
};

struct replay_worker;

/* Starts a worker thread. If replay->phase is REPLAY_LOAD, the thread writes keys until all are
 * written. Otherwise it sends the workload's requests until the phase is REPLAY_STOP or no request
 * is left. Returns NULL if the replay has failed. */
struct replay_worker *replay_worker_start(struct replay *replay, uint64_t number);

/* Waits for the worker's end, adds its counts, and frees it. `worker` may be NULL. */
void replay_worker_join(struct replay_worker *worker, struct replay_counts *counts);

/* Prints a warning on stderr. On a terminal it replaces the progress line. Any thread. */
void replay_warn(const char *what, const char *why);

/* Prints the first failure and ends the replay. Any thread. */
void replay_fail(struct replay *replay, const char *what, const char *why);

#endif
