/* Tracks whether this node's state matches the cluster's. A node has one of three standings:
 *
 * - Agreed: the node serves normally. It starts so. A follower returns here when its state equals
 *   the leader's, and a leader when its state equals that of most voters.
 * - Disputed: a follower's state differs from the leader's. Or a leader's state differs from a
 *   voter's, and no majority of the voters shares it. The node still votes and stores entries. It
 *   is not ready, has no read lease, completes no read index, accepts no write as the leader, and
 *   sends nobody its state or history.
 * - Outvoted: a majority has another log (driver/leader_conflict.h) or another state (census.h). The node
 *   records that on disk (members/wrong_data.h), and stops.
 *
 * States are compared by their fingerprints at the same log index. The members' regular reports
 * carry fingerprints (status_report.h), and so does each read index. So a follower never answers a
 * `consistent` read if its state at that index differed from the leader's.
 *
 * All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_AGREEMENT_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_AGREEMENT_H

#include <stdint.h>

/* How many recent fingerprints (hashes of the state, one for each applied entry) a node remembers.
 * This is enough for the entries that it applies during a round trip to another member. */
#define AGREEMENT_SAMPLES 4096

struct replica;

struct agreement_sample {
    uint64_t index;
    uint64_t fingerprint; /* 0: not known */
};

/* This node's standing, and its recent fingerprints. Only agreement.c writes the fields. */
struct agreement {
    enum { AGREEMENT_AGREED, AGREEMENT_DISPUTED, AGREEMENT_OUTVOTED } standing;
    const char *finding; /* Why the node is outvoted; finding_index is the log entry concerned */
    uint64_t finding_index;
    uint64_t start_index; /* The applied index when the node started */
    struct agreement_sample samples[AGREEMENT_SAMPLES];
};

static inline bool agreement_holds(const struct agreement *agreement)
{
    return agreement->standing == AGREEMENT_AGREED;
}

/* Combines a revision and a state hash into a fingerprint, which is never 0. Nodes exchange
 * fingerprints, so the formula must not change. */
uint64_t agreement_fingerprint(uint64_t revision, uint64_t state_hash);
/* Returns the fingerprint of this node's state after the entry `index`, or 0 if it is not known. */
uint64_t agreement_fingerprint_at(const struct agreement *agreement, uint64_t index);

/* Records the state with which the node starts. Call it after driver_start, before any message
 * arrives. */
void agreement_open(struct replica *replica);
/* Records the fingerprint of the current state. Call it after each applied entry. */
void agreement_applied(struct replica *replica);
/* Whether this node may answer from its state, now that it has applied the leader's read index. The
 * comparison may change the node's standing. `leader_fingerprint` is 0 if the leader has sent none. */
bool agreement_allows_read(struct replica *replica, uint64_t index, uint64_t leader_fingerprint);
/* Whether other members may get this node's state or history. */
bool agreement_allows_copy(const struct replica *replica);
/* Sets the standing to disputed, or back to agreed. Has no effect on a node that is outvoted. */
void agreement_dispute(struct replica *replica, bool is_disputed);
/* Marks this node as outvoted, because a majority had another state after the entry `index`. */
void agreement_outvote(struct replica *replica, uint64_t index);
/* Stops the Raft driver if this node is outvoted. Call it at the beginning of each iteration of the
 * loop. */
void agreement_turn(struct replica *replica);

#endif
