/* Decides whether pending writes wait for the log entry in flight, so that more writes share the
 * next entry.
 *
 * Each entry wakes all nodes several times. Saving an entry is worth a short wait if the log is
 * often idle. If the writers keep the log busy, or the nodes are distant or slow, waiting would
 * lower the throughput. In these cases writes seldom wait.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_LINGER_H
#define TIERKV_CLUSTER_REPLICA_WRITE_LINGER_H

#include <stddef.h>
#include <stdint.h>

/* The state that linger_until_ms keeps between calls. Initialize it with zeros. */
struct replica_linger {
    bool waits;
    uint64_t crowded_until_ms, paused_until_ms;
    unsigned doubt;
};

struct linger_load {
    /* n_pending and n_in_flight count writes, not entries. */
    size_t n_pending, pending_bytes, n_in_flight;
    /* When the oldest entry in flight was submitted, and when the leader's log stored it (0: not
     * yet). */
    uint64_t submitted_ms, stored_ms;
};

/* Returns the time until which the pending writes wait, unless the load changes. Returns 0 if they
 * should not wait. */
uint64_t linger_until_ms(struct replica_linger *linger, const struct linger_load *load,
                         uint64_t now_ms);

#endif
