/* Another cluster of the same origin runs beside this one, so clients may write to both.
 *
 * One of the two was recovered or restored from the other, or members lost their data and founded it anew. A node
 * learns that when the other side calls it, or from node/lookout.h. Nobody can prove which side is right, and
 * anybody could claim it. So the node only reports it, and serves as before. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_RIVAL_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_RIVAL_H

#include "cluster/peer/preamble.h"
#include "cluster/replica/status.h"

/* Only rival.c writes it. Zeros are a valid start. */
struct rival {
    struct replica_rival known;
    uint64_t turns_unseen;
    uint64_t logged_ms;
};

/* A peer was refused. */
void rival_called(struct replica *replica, const struct preamble *preamble);
/* Every REPLICA_HOUSEKEEPING_MS. */
void rival_turn(struct replica *replica);

#endif
