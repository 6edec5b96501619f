/* About twice a second each member sends its leader a pulse, and the leader returns an echo. So a member learns
 * whether the leader hears it, whether its wall clock is wrong, and whether its state differs (census.h).
 *
 * Each is one frame (forward/transport.h) of u64, little-endian. Its number is the member's monotonic time.
 *
 *   pulse                                          echo
 *   flags: see pulse.c                             flags
 *   its clock by the last echo: ahead_ms, error_ms the leader's wall clock
 *   its position: index, revision, state hash      the member's skew_ms
 *   the same at its last mark                      the ballot: index, the winner's fingerprint
 *   its vote in the ballot: index, fingerprint
 *
 * Releases up to 0.5.0 neither write nor read the words of the ballot. News of a ballot goes to all members at once, as
 * an echo of the run 0, which they ignore.
 *
 * States are compared only at the same log index. A cluster at rest has one index. For a busy one, each node
 * remembers its last positions (agreement.h), and older ones at the marks: the multiples of PULSE_MARK_ENTRIES.
 *
 * Needs cluster version 3. A lost message does no harm, and a verdict stays until others overrule it. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_PULSE_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_PULSE_H

#include "cluster/replica/forward/transport.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/census.h"
#include "tiers/tiers.h"

#define PULSE_MARK_ENTRIES 128
#define PULSE_MARKS        512

/* Only pulse.c writes it. Zeros are a valid start. */
struct pulse {
    /* See replica_status */
    bool unheard, state_differs;
    int64_t clock_skew_ms;

    raft_id leader;
    bool is_answered;          /* By this leader, or it knew no pulses when it was found */
    uint64_t turns;            /* Under this leader */
    uint64_t turns_unanswered; /* Since the first pulse after the last echo; 0: there is none */
    struct census_clock clock; /* By the last echo of this leader */
    unsigned clock_doubts, state_doubts; /* Echoes in a row that contradict the verdict */
    struct census census;                /* Of the leader */
    struct agreement_sample vote;        /* This node's state at the index of the leader's ballot */
    bool has_told_dispute;
    struct tiers_position marks[PULSE_MARKS];
    struct forward_batch batch;
};

/* Whether that leader has yet to answer this node, or has not done so for three election timeouts. */
bool pulse_is_unheard(const struct replica *replica, raft_id leader);
/* What the leader tells with a read index. 0 in a cluster without pulses: nothing would end a dispute there. */
uint64_t pulse_read_fingerprint(const struct replica *replica, uint64_t index);
/* Once in each turn of the loop. A new leader, a vote and a dispute cause a pulse at once. */
void pulse_follow(struct replica *replica);
/* Every REPLICA_HOUSEKEEPING_MS. */
void pulse_turn(struct replica *replica);
/* After the entry of a mark is applied. */
void pulse_mark(struct replica *replica);
/* A frame of the kind FORWARD_PULSE or FORWARD_ECHO. */
void pulse_receive(struct replica *replica, const struct forward_frame *frame);

#endif
