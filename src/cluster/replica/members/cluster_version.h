/* The cluster version says which commands the cluster may use (base/cluster_version_table.h). The
 * leader raises it in one of two ways.
 *
 * From CLUSTER_VERSION_OLDEST on, members of the previous release may serve in the cluster. So the
 * leader waits until the running process of each member has reported this release (releases.h).
 *
 * A cluster below that version takes no writes. It is new, or its data comes from an old release.
 * The leader raises the version at once, so that a dead member holds up nobody. That is safe,
 * because no old member can get the entry: either the leader is the only member, or its data
 * directory is an old one. A node with such a directory talks only to nodes of this release, and
 * so does each node after the raise. An old member is thus left as it is, until it is upgraded too.
 *
 * Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_CLUSTER_VERSION_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_CLUSTER_VERSION_H

#include <stdint.h>

struct replica;

/* Reports a newly applied cluster version, and on the leader raises the version when possible. Call
 * it once in each iteration of the Raft loop. */
void cluster_version_turn(struct replica *replica);
/* Proposes the version of this node's release, without asking the members. Call it only on a leader
 * whose entries reach no member of an earlier release. */
void cluster_version_raise_alone(struct replica *replica);
/* Whether a node of this release is too old to join. An unknown (empty) release is accepted:
 * whoever requests the join need not know it, and the node reports it later. */
bool cluster_version_refuses(const struct replica *replica, const char *release);
/* Returns the oldest release that may join the cluster. */
const char *cluster_version_release_needed(const struct replica *replica);

/* Returns the cluster version that a peer must know for this node to talk to it. */
unsigned cluster_version_needed_of_peers(const struct replica *replica);

/* Progress of raising the cluster version. Only cluster_version.c writes it. */
struct cluster_version {
    uint64_t proposed_term;
    unsigned proposed; /* The version that this node proposed in proposed_term */
    unsigned applied;  /* The applied cluster version at the last call of cluster_version_turn() */
    /* The sum of the cluster versions of the releases in the member table, at the last check. */
    unsigned listed_sum;
    /* The leader asks the members for their releases in numbered rounds (releases.h). This is the
     * round in which it last corrected a release in the member table. */
    uint64_t corrected_round;
    unsigned told; /* The last version passed to the callback replica_options.on_upgraded */
};

#endif
