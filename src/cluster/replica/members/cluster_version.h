/* The cluster version says which commands the cluster may use (base/cluster_version_table.h).
 * The leader raises the version once the running process of each member has reported a release
 * that supports it (releases.h). After that, no older release can join. Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_CLUSTER_VERSION_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_CLUSTER_VERSION_H

#include <stdbool.h>
#include <stdint.h>

struct replica;
struct replica_operation;

/* Returns the highest cluster version that a release, such as "0.4.0", supports. Returns 0 for an
 * empty string, which stands for an unknown release. */
unsigned cluster_version_of_release(const char *release);
/* The oldest release that knows this cluster version. */
const char *cluster_version_first_release(unsigned version);
/* Reports a newly applied cluster version, and on the leader raises the version when possible. Call
 * it once in each iteration of the Raft loop. */
void cluster_version_turn(struct replica *replica);
/* Proposes this program's cluster version at once, without asking the members. Call it only on a
 * leader that has no other members. */
void cluster_version_raise(struct replica *replica);
/* Whether a node of this release is too old to join. An unknown (empty) release is accepted:
 * whoever requests the join need not know it, and the node reports it later. */
bool cluster_version_refuses(const struct replica *replica, const char *release);
/* Returns the oldest release that may join the cluster. */
const char *cluster_version_release_needed(const struct replica *replica);

/* Removes the signature (the author) from a write if some member is too old to understand it. */
void cluster_version_adapt(struct replica *replica, struct replica_operation *write);
/* Checks whether the leader may put this write into the log, and returns 0 if so. Returns
 * REPLICA_TOO_EARLY if a member would not understand the write, and would stop. Returns
 * REPLICA_KEY_TOO_EARLY if the cause is the length of a key. A follower may refuse too, and a new
 * leader that cannot tell yet returns REPLICA_NO_LEADER. */
int cluster_version_check(const struct replica *replica, const struct replica_operation *write);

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
