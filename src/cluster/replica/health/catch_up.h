/* How old this node's state is: the last moment at which it had all that the cluster had committed.
 *
 * Messages from the leader do not tell: they may be late, and their entries may wait to be applied. So a node
 * without the leader's lease asks for a read index about once a heartbeat. When that returns, the state is at
 * least as new as the question. While a member runs release 0.1 nobody can be asked, and the commit index in the
 * leader's messages has to do.
 *
 * Raft loop. After a failure the state only grows older. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_CATCH_UP_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_CATCH_UP_H

#include "cluster/replica/replica.h"

#include <raft.h>
#include <stdatomic.h>

/* Only catch_up.c writes it. */
struct catch_up {
    /* Any thread. The state has all that was committed by then; 0: it has not caught up since the start */
    _Atomic uint64_t current_ms;
    uint64_t last_contact_ms; /* When a leader was last heard; 0: never */
    struct replica_operation probe;
    bool probes; /* It is under way */
    uint64_t probed_ms;
    raft_index target; /* A commit index that the leader has told, and when; 0: none */
    uint64_t target_ms;
    bool too_far_behind; /* This node needs the whole state from the leader */
};

/* Whether the operation is such a question, of this node or of another. No client waits for it. */
static inline bool catch_up_is_probe(const struct replica_operation *operation)
{
    return operation->type == REPLICA_READ_INDEX && operation->returned != NULL &&
           operation->allowed_by == 0;
}

void catch_up_received(struct replica *replica, const struct raft_message *message);
/* The leader no longer has the entries that this node needs. */
void catch_up_snapshot_offered(struct replica *replica, raft_index index);
/* Once in each turn of the loop. Publishes the status when the node has caught up. */
void catch_up_turn(struct replica *replica);

#endif
