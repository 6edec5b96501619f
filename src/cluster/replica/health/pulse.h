/* About twice a second each member sends its leader a report, the "pulse", and the leader responds
 * with an "echo". So a member learns whether the leader hears it, whether its wall clock is wrong,
 * and whether its state differs. If states differ, all members vote in a "ballot" (census.h).
 *
 * Each message is one frame (cluster/replica/messages/transport.h) of little-endian u64. The frame's number is the
 * member's monotonic time.
 *
 *   pulse                                        echo
 *   flags: see pulse.c                           flags
 *   clock offset: ahead_ms, error_ms             the leader's wall clock
 *   position: index, revision, state hash        the member's skew_ms
 *   the position at the last mark                the ballot: index, the winning fingerprint
 *   vote in the ballot: index, fingerprint
 *   the last flushed index
 *
 * The member measures its clock offset with the previous echo. News of a ballot goes to all members
 * at once, in an echo whose `run` is 0. The flushed index paces large deletes (write/pacer.h).
 *
 * States are compared only at the same log index. In an idle cluster all nodes have the same index.
 * For a busy cluster, each node remembers its latest positions (agreement.h), and older ones at the
 * "marks": the multiples of PULSE_MARK_ENTRIES.
 *
 * A lost message does no harm, and a result stays until later echoes
 * contradict it. All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_PULSE_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_PULSE_H

#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/census.h"
#include "cluster/replica/messages/transport.h"
#include "tiers/tiers.h"

#define PULSE_MARK_ENTRIES 128
#define PULSE_MARKS        512

/* The state of both sides of the protocol. Initialize it with zeros. Only pulse.c writes it. */
struct pulse {
    /* The results. `unheard`: the leader does not hear this node. `state_differs`: this node's
     * state differs from that of most members. `clock_skew_ms`: how far, at least, this node's wall
     * clock is ahead of the clocks of most members. */
    bool unheard, state_differs;
    int64_t clock_skew_ms;
    bool leader_in_wrong_cluster; /* The last echo of `leader` has said so */

    raft_id leader;
    /* `leader` has sent an echo. Also true if the cluster version was too old for pulses when this
     * node learned of that leader. */
    bool is_answered;
    uint64_t turns; /* Number of calls of pulse_turn since `leader` was set */
    /* Calls of pulse_turn since the oldest unanswered pulse; 0: none is unanswered. */
    uint64_t turns_unanswered;
    struct census_clock clock; /* This node's clock offset, measured with the last echo */
    /* How many echoes in a row have contradicted clock_skew_ms and state_differs. */
    unsigned clock_doubts, state_doubts;
    struct census census;         /* The members' reports, if this node leads */
    struct agreement_sample vote; /* This node's state at the index of the leader's ballot */
    bool has_told_dispute;
    uint64_t told_flushed_index; /* The flushed index in the last pulse */
    struct tiers_position marks[PULSE_MARKS];
};

/* Whether `leader` has yet to answer this node, or has not done so for three election timeouts. */
bool pulse_is_unheard(const struct replica *replica, raft_id leader);
/* Returns the fingerprint (a hash of the state at `index`) that the leader sends with a read index.
 * It is 0 if the cluster version is too old for pulses: without them, nothing could decide which of
 * two differing states is right. */
uint64_t pulse_read_fingerprint(const struct replica *replica, uint64_t index);
/* Sends a pulse at once if there is a new leader or a vote to cast, or if this node has just found
 * that its state differs from the leader's, or has flushed large deletes. Call it once in each
 * iteration of the loop. */
void pulse_follow(struct replica *replica);
/* Sends the regular pulse or, on the leader, evaluates the reports. Call it every
 * REPLICA_HOUSEKEEPING_MS. */
void pulse_turn(struct replica *replica);
/* Remembers the current position as a mark. Call it after applying an entry whose index is a
 * multiple of PULSE_MARK_ENTRIES. */
void pulse_mark(struct replica *replica);
/* Handles a frame of the kind MESSAGES_PULSE or MESSAGES_ECHO. */
void pulse_receive(struct replica *replica, const struct messages_frame *frame);

#endif
