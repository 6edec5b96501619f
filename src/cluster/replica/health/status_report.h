/* About twice a second each member sends its leader a status report, and the leader responds
 * with a reply. So a member learns whether the leader hears it, whether its wall clock is wrong,
 * and whether its state differs. If states differ, all members vote in a "ballot" (census.h).
 *
 * Each message is one frame (cluster/replica/messages/transport.h) of little-endian u64. The
 * frame's number is the member's monotonic time.
 *
 *   report                                       reply
 *   flags: see status_report.c                   flags
 *   clock offset: ahead_ms, error_ms             the leader's wall clock
 *   position: index, revision, state hash        the member's skew_ms
 *   the position at the last mark                the ballot: index, the winning fingerprint
 *   vote in the ballot: index, fingerprint
 *   the last flushed index
 *
 * The member measures its clock offset with the previous reply. News of a ballot goes to all
 * members at once, in a reply whose `run` is 0. The flushed index paces large deletes
 * (write/pacer.h).
 *
 * States are compared only at the same log index. In an idle cluster all nodes have the same index.
 * For a busy cluster, each node remembers its latest positions (agreement.h), and older ones at the
 * "marks": the multiples of STATUS_REPORT_MARK_ENTRIES.
 *
 * A lost message does no harm, and a result stays until later replies
 * contradict it. All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_STATUS_REPORT_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_STATUS_REPORT_H

#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/census.h"
#include "cluster/replica/messages/transport.h"
#include "tiers/tiers.h"

#define STATUS_REPORT_MARK_ENTRIES 128
#define STATUS_REPORT_MARKS        512

/* The state of both sides of the protocol. Initialize it with zeros. Only status_report.c writes
 * it. */
struct status_reports {
    /* The results. `unheard`: the leader does not hear this node. `state_differs`: this node's
     * state differs from that of most members. `clock_skew_ms`: how far, at least, this node's wall
     * clock is ahead of the clocks of most members. */
    bool unheard, state_differs;
    int64_t clock_skew_ms;
    bool leader_in_wrong_cluster; /* The last reply of `leader` has said so */

    raft_id leader;
    /* `leader` has sent a reply. */
    bool is_answered;
    uint64_t turns; /* Number of calls of status_report_turn since `leader` was set */
    /* Calls of status_report_turn since the oldest unanswered report; 0: none is unanswered. */
    uint64_t turns_unanswered;
    struct census_clock clock; /* This node's clock offset, measured with the last reply */
    /* How many replies in a row have contradicted clock_skew_ms and state_differs. */
    unsigned clock_doubts, state_doubts;
    struct census census;         /* The members' reports, if this node leads */
    struct agreement_sample vote; /* This node's state at the index of the leader's ballot */
    bool has_told_dispute;
    uint64_t told_flushed_index; /* The flushed index in the last report */
    struct tiers_position marks[STATUS_REPORT_MARKS];
};

/* Whether `leader` has yet to answer this node, or has not done so for three election timeouts. */
bool status_report_is_unheard(const struct replica *replica, raft_id leader);
/* Returns the fingerprint (a hash of the state at `index`) that the leader sends with a read index,
 * or 0 if it is not known. */
uint64_t status_report_read_fingerprint(const struct replica *replica, uint64_t index);
/* Sends a report at once if there is a new leader or a vote to cast, or if this node has just found
 * that its state differs from the leader's, or has flushed large deletes. Call it once in each
 * iteration of the loop. */
void status_report_follow(struct replica *replica);
/* Sends the regular report or, on the leader, evaluates the reports. Call it every
 * REPLICA_HOUSEKEEPING_MS. */
void status_report_turn(struct replica *replica);
/* Remembers the current position as a mark. Call it after applying an entry whose index is a
 * multiple of STATUS_REPORT_MARK_ENTRIES. */
void status_report_mark(struct replica *replica);
/* Handles a frame of the kind MESSAGES_STATUS_REPORT or MESSAGES_STATUS_REPLY. */
void status_report_receive(struct replica *replica, const struct messages_frame *frame);

#endif
