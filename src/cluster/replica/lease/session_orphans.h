/* Rewrites the keys that were locked by a session that has ended. state/machine/session.h calls
 * them "orphans". Each gets a new revision without a lock holder, which wakes its watchers.
 *
 * 1. The leader reads a batch of values from any tier, asynchronously.
 * 2. It proposes a write of each value, on the condition that the key is unchanged.
 * 3. When these writes are applied, it takes the next batch.
 *
 * The list of orphans is in the replicated state, so the next leader continues the work.
 *
 * Failure: a key that cannot be read or written is tried again later. Its lock is free in the
 * meantime. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_SESSION_ORPHANS_H
#define TIERKV_CLUSTER_REPLICA_LEASE_SESSION_ORPHANS_H

#include <stdint.h>

struct replica;

/* Progress of the rewriting. Starts zeroed. Only session_orphans.c writes it. */
struct session_orphans {
    struct session_orphans_work *work; /* NULL until there is an orphan */
    uint64_t due_ms;                   /* When to look for orphans; UINT64_MAX: there are none */
};

/* Schedules a search for orphans, because a session has ended. May be called while an entry is
 * applied. */
void session_orphans_wake(struct session_orphans *orphans);
/* Completes finished reads, and on the leader starts the next batch when it is due. Call it in each
 * iteration of the Raft loop. */
void session_orphans_turn(struct replica *replica);
void session_orphans_close(struct session_orphans *orphans);

#endif
