/* Tracks the age of this node's state: the last moment at which it had all that the cluster had
 * committed.
 *
 * Messages from the leader do not tell the age: they may be late, and their entries may wait to be
 * applied. So a node that does not count as the leader sends a "probe", a request for a read
 * index, about once a heartbeat. When the probe returns, the state has all that was committed when
 * it was sent.
 *
 * If probes fail, the age just keeps growing. All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_CATCH_UP_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_CATCH_UP_H

#include "cluster/replica/replica.h"

#include <raft.h>
#include <stdatomic.h>

/* How far this node has caught up. Only catch_up.c writes the fields. */
struct catch_up {
    /* The state has all that was committed by this time; 0: the node has not caught up since its
     * start. Any thread may read it. */
    _Atomic uint64_t current_ms;
    uint64_t last_contact_ms; /* When a leader was last heard; 0: never */
    struct replica_operation probe;
    bool probes; /* `probe` has not returned yet */
    uint64_t probed_ms;
    bool too_far_behind; /* This node needs the whole state from the leader */
};

/* Whether the operation is a probe, of this node or of another. No client waits for a probe. */
static inline bool catch_up_is_probe(const struct replica_operation *operation)
{
    return operation->type == REPLICA_READ_INDEX && operation->returned != NULL &&
           operation->allowed_by == 0;
}

void catch_up_received(struct replica *replica, const struct raft_message *message);
/* Records that this node needs a state transfer, because the leader no longer has the entries that
 * it lacks. */
void catch_up_snapshot_offered(struct replica *replica, raft_index index);
/* Updates current_ms, or sends a probe if one is due. Publishes the status when the node first
 * catches up. Call it once in each iteration of the loop. */
void catch_up_turn(struct replica *replica);

#endif
