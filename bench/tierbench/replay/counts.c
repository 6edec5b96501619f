/* Adds up the response counts and latencies of `tierbench replay`. */
#include "tierbench/replay/counts.h"

#include <stddef.h>

void replay_counts_add(struct replay_counts *sum, const struct replay_counts *counts)
{
    for (size_t i = 0; i < REPLAY_CALLS; i++) {
        latency_merge(&sum->latencies[i], &counts->latencies[i]);
    }
    for (size_t i = 0; i < REPLAY_STATUS_MAX; i++) {
        sum->statuses[i] += counts->statuses[i];
    }
    sum->redirects += counts->redirects;
    sum->absent += counts->absent;
    sum->wrong += counts->wrong;
    sum->unfinished += counts->unfinished;
}

uint64_t replay_counts_errors(const struct replay_counts *counts)
{
    uint64_t n = counts->wrong;

    for (size_t status = 0; status < REPLAY_STATUS_MAX; status++) {
        if (status != 200) {
            n += counts->statuses[status];
        }
    }
    return n - counts->absent;
}

uint64_t replay_counts_answered(const struct replay_counts *counts)
{
    return counts->latencies[REPLAY_READ].count + counts->latencies[REPLAY_WRITE].count;
}
