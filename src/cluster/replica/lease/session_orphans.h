/* Writes the keys anew whose session has ended: the orphans of state/machine/session.h. Each gets a new revision
 * without a holder, which wakes its watchers.
 *
 * The leader reads a batch of values from any tier, without waiting for a disk. It proposes each with a guard
 * that the key is unchanged, and takes the next batch when these are applied. The orphans are in the state, so
 * the next leader goes on where this one ends.
 *
 * Failure: a key that cannot be read or written is tried again later. Its lock is free all the same. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_SESSION_ORPHANS_H
#define TIERKV_CLUSTER_REPLICA_LEASE_SESSION_ORPHANS_H

#include <stdint.h>

struct replica;

/* Begins as zeros. Only session_orphans.c writes it. */
struct session_orphans {
    struct session_orphans_work *work; /* NULL until there is an orphan */
    uint64_t due_ms;                   /* When to look for orphans; UINT64_MAX: there are none */
};

/* A session has ended, and may have left orphans. May be called while an entry is applied. */
void session_orphans_wake(struct session_orphans *orphans);
/* In each turn of the loop. */
void session_orphans_turn(struct replica *replica);
void session_orphans_close(struct session_orphans *orphans);

#endif
