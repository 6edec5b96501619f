/* Detects a "rival": another running cluster of the same origin as this one. Clients may then write
 * to both (split brain).
 *
 * One of the two was recovered or restored from the other, or members lost their data and founded
 * the cluster anew. A node learns of a rival when one of its nodes connects, or from
 * node/joining/rival_search.h. Anybody could claim to be a rival, so this module only reports it. The
 * search decides whether a rival has proved to be this cluster's successor.
 *
 * All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_RIVAL_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_RIVAL_H

#include "cluster/peer/preamble.h"
#include "cluster/replica/status.h"

/* The rival that was seen last. Initialize it with zeros. Only rival.c writes it. */
struct rival {
    struct replica_rival known;
    uint64_t turns_unseen;
    uint64_t logged_ms;
};

/* Checks whether a peer whose connection was refused belongs to a rival. */
void rival_called(struct replica *replica, const struct preamble *preamble);
/* Logs when a rival appears or disappears. Call it every REPLICA_HOUSEKEEPING_MS. */
void rival_turn(struct replica *replica);

#endif
