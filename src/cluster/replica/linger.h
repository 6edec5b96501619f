/* Whether pending writes wait for the entry in flight, so that more of them share the next one.
 *
 * Each entry wakes all nodes several times. Saving that is worth a short wait while the log is often idle. Writers
 * that keep it busy would get less done, and so would those with far or slow nodes. Theirs seldom wait. */
#ifndef TIERKV_CLUSTER_REPLICA_LINGER_H
#define TIERKV_CLUSTER_REPLICA_LINGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Begins as zeros. */
struct lingering {
    bool waits;
    uint64_t crowded_until_ms, paused_until_ms;
    unsigned doubt;
};

struct linger_load {
    size_t n_pending, pending_bytes, n_in_flight; /* Writes */
    /* Of the oldest entry in flight. stored_ms 0: the leader's log does not have it yet */
    uint64_t submitted_ms, stored_ms;
};

/* Until when they wait, unless the load changes. 0: they do not. */
uint64_t linger_until_ms(struct lingering *linger, const struct linger_load *load, uint64_t now_ms);

#endif
