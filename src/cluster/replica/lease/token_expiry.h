/* The leader removes expired API tokens, by the same change as an administrator would. That ends
 * their watches on all nodes, and no wrong clock can make them valid again. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_TOKEN_EXPIRY_H
#define TIERKV_CLUSTER_REPLICA_LEASE_TOKEN_EXPIRY_H

#include <stdint.h>

struct replica;

/* Proposes the removal of tokens that have expired at `now_ms`, a time of the cluster's clock.
 * Returns the lowest log index that the last removal can get, or 0 if there is none. */
uint64_t token_expiry_propose(struct replica *replica, uint64_t now_ms);

#endif
