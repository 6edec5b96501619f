/* Who leads, as far as this node knows. All parts of the replica may ask. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_LEADERSHIP_H
#define TIERKV_CLUSTER_REPLICA_LEADERSHIP_H

#include "cluster/replica/status.h"

#include <raft.h>

enum replica_role leadership_role(const struct replica *replica);
/* The leader that this node follows; 0: none, or it has been silent for too long. */
raft_id leadership_leader(const struct replica *replica);
/* Whether this node leads, and its lease holds. */
bool leadership_has_lease(const struct replica *replica);
/* As leader_lease_until_ms. A leader whose state is disputed has no lease. */
uint64_t leadership_lease_until_ms(const struct replica *replica);
/* Whether this node leads and has applied all entries of earlier leaders. Only then does it know
 * the member table. */
bool leadership_is_established(const struct replica *replica);
/* The status for a request that needs the leader, when this node does not lead. */
int replica_not_leader_status(struct replica *replica);

#endif
