/* Keeps the cluster's clock (expiry_clock.h) on this node, and gives the leader's commands their time.
 *
 * Once a second the leader tells each member the time, and the member answers with its wall clock. A new leader
 * that does not know the time asks first: a member that has kept running knows it. If none does, the leader waits
 * for the wall clocks of all voters, or after an election timeout for those of a majority. Writes wait meanwhile.
 *
 * The leader proposes COMMAND_CLOCK when the last note is from another machine or boot, when most wall clocks
 * were set, and once a minute while keys have an end.
 *
 * Failure: lost messages and notes are repeated. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_TIMEKEEPER_H
#define TIERKV_CLUSTER_REPLICA_LEASE_TIMEKEEPER_H

#include "cluster/replica/forward/transport.h"
#include "cluster/replica/lease/expiry_clock.h"

struct driver_witness;
struct replica;

struct timekeeper_answer {
    raft_id from;
    uint64_t heard_ms;
    struct expiry_witness wall;
};

/* Begins as zeros. Only timekeeper.c writes it. Times are by the loop's clock. */
struct timekeeper {
    struct expiry_clock clock;
    raft_term term;   /* The last one in which this node was an established leader */
    bool has_begun;   /* It has the time for that term */
    uint64_t term_ms; /* When that term was established */
    uint64_t turn_ms, tell_ms, note_ms; /* Not again before */
    raft_index
        noting; /* Of the last note, at least. So notes do not pile up behind writes that wait */
    struct timekeeper_answer answers[STATE_MEMBERS_MAX];
    struct forward_batch batch;
};

/* The time at which a leader makes an entry. */
struct timekeeper_time {
    uint64_t time_ms, unix_ms;
};

/* Tells runtime/expiry_time.h. Each turn does so; call it once before the history opens. */
void timekeeper_publish(struct replica *replica);
void timekeeper_close(struct timekeeper *timekeeper);
/* Once in each turn of the loop. */
void timekeeper_turn(struct replica *replica);
/* For a leader: tells a member that has just found it. Otherwise that member might lead next without the time. */
void timekeeper_tell(struct replica *replica, raft_id member);
/* A frame of the kind FORWARD_CLOCK. */
void timekeeper_receive(struct replica *replica, const struct forward_frame *frame);
/* The same for a node without a state. It keeps no time, and answers with its wall clock. */
void timekeeper_answer_bare(struct forward_batch *batch, struct driver *driver,
                            const struct forward_frame *frame);

/* Whether this node has the time as the leader of the present term. The next two need that. */
bool timekeeper_is_ready(const struct replica *replica);
struct timekeeper_time timekeeper_now(const struct replica *replica);
/* Gives a valid command in an entry this time, whichever clock its requester had. A note changes *time for the
 * commands after it. */
void timekeeper_stamp(struct timekeeper *timekeeper, struct timekeeper_time *time, void *command,
                      size_t bytes);

#endif
