/* Tells which node leads, as far as this node knows. All parts of the replica may call these
 * functions, on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_LEADERSHIP_H
#define TIERKV_CLUSTER_REPLICA_LEADERSHIP_H

#include "cluster/replica/status.h"

#include <raft.h>

enum replica_role leadership_role(const struct replica *replica);
/* Returns the id of the leader, or 0 if none is known or the leader has been silent for too long.
 */
raft_id leadership_leader(const struct replica *replica);
/* Whether this node leads, and a majority has recently answered it (raft/driver/leader_trust.h). */
bool leadership_is_trusted(const struct replica *replica);
/* Returns the time until which this node counts as the leader. Returns 0 if it does not, or while
 * other members' data disagrees with this node's (health/agreement.h). */
uint64_t leadership_trusted_until_ms(const struct replica *replica);
/* Returns the cluster version that applies to new proposals. This includes a raise that this leader
 * has proposed but not yet applied, because new proposals follow it in the log. */
unsigned leadership_cluster_version(const struct replica *replica);
/* Whether this node leads and has applied all entries of earlier leaders. Only then does it know
 * the member table. */
bool leadership_is_established(const struct replica *replica);
/* Returns the error status for a request that needs the leader, on a node that does not lead. */
int replica_not_leader_status(struct replica *replica);

#endif
