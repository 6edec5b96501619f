/* Response counts and latencies of one measurement of `tierbench replay`. A call is one read or
 * write that is sent to the cluster, including its redirects. No I/O. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_COUNTS_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_COUNTS_H

#include "tierbench/base/latency.h"

#define REPLAY_STATUS_MAX 600

enum replay_call { REPLAY_READ, REPLAY_WRITE, REPLAY_CALLS };

struct replay_counts {
    struct latency latencies[REPLAY_CALLS]; /* Latencies of the successful calls */
    /* Final responses by HTTP status; index 0 counts calls without a response. */
    uint64_t statuses[REPLAY_STATUS_MAX];
    uint64_t redirects;
    /* Reads that got 404 while the replayed trace contains deletes; these are expected, and are not
     * errors. */
    uint64_t absent;
    uint64_t wrong; /* Reads that returned a value that was not written for the requested key */
    uint64_t unfinished; /* Calls still unanswered when the measurement ended; not errors */
};

void replay_counts_add(struct replay_counts *sum, const struct replay_counts *counts);

/* Returns the number of successful calls. */
uint64_t replay_counts_answered(const struct replay_counts *counts);

/* Returns the number of failed calls: wrong values, missing responses, and unexpected statuses. */
uint64_t replay_counts_errors(const struct replay_counts *counts);

#endif
