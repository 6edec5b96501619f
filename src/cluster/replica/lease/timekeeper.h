/* Keeps the cluster's clock (expiry_clock.h) on this node, and puts timestamps on the leader's
 * commands.
 *
 * Once a second the leader sends the time to each member, and the member answers with its wall
 * clock. A new leader that does not know the time asks first, since any member that has kept
 * running knows it. If none does, the leader waits for the wall clocks of all voters. After an
 * election timeout, those of a majority are enough. Writes wait meanwhile.
 *
 * The leader records the time in the log with a COMMAND_CLOCK:
 *
 * - when the last record is from another machine or boot;
 * - when the wall clocks of most voters were changed;
 * - after an import, with which the history starts over;
 * - once a minute while any key has a TTL, and otherwise once an hour.
 *
 * Failure: lost messages and commands are repeated. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_TIMEKEEPER_H
#define TIERKV_CLUSTER_REPLICA_LEASE_TIMEKEEPER_H

#include "cluster/replica/lease/expiry_clock.h"
#include "cluster/replica/messages/transport.h"

struct driver_witness;
struct replica;

struct timekeeper_answer {
    raft_id from;
    uint64_t heard_ms;
    struct expiry_witness wall;
};

/* This node's clock, and the leader's schedule for sharing it. Starts zeroed. Only timekeeper.c
 * writes this struct. Its _ms fields use the Raft loop's clock. */
struct timekeeper {
    struct expiry_clock clock;
    /* The last term in which this node was an "established" leader: one that has applied the
     * entries of earlier leaders. */
    raft_term term;
    bool has_begun;   /* The clock has been started for `term` */
    uint64_t term_ms; /* When this node became the established leader of `term` */
    /* The earliest times for the next periodic work of timekeeper_turn(), the next message to the
     * members, and the next COMMAND_CLOCK. */
    uint64_t turn_ms, tell_ms, note_ms;
    /* Lower bound on the log index of the last COMMAND_CLOCK proposed. No further COMMAND_CLOCK is
     * proposed until this index is applied, so that these commands do not pile up while writes are
     * stalled. */
    raft_index noting;
    raft_index removing; /* The same for the removals of expired API tokens (token_expiry.h) */
    uint64_t imported;   /* state_import.ended at the last COMMAND_CLOCK */
    struct timekeeper_answer answers[STATE_MEMBERS_MAX];
};

/* The timestamp of a new log entry, by the cluster's clock and as a Unix time. */
struct timekeeper_time {
    uint64_t time_ms, unix_ms;
};

/* Publishes the cluster's time to other threads, through runtime/expiry_time.h. timekeeper_turn()
 * does this regularly. Also call it once at the node's start, before the history (the archive of
 * past changes) is opened. */
void timekeeper_publish(struct replica *replica);
/* Does the leader's periodic work when it is due, and publishes the time. Call it once in each
 * iteration of the Raft loop. */
void timekeeper_turn(struct replica *replica);
/* On the leader, sends the time at once to a member that has just made contact. Otherwise that
 * member might become the next leader without knowing the time. */
void timekeeper_tell(struct replica *replica, raft_id member);
/* Handles a MESSAGES_CLOCK frame: either the leader's time, which it answers, or a member's answer.
 */
void timekeeper_receive(struct replica *replica, const struct messages_frame *frame);
/* Answers a MESSAGES_CLOCK frame on a node that has no state (stateless_voter.h). Such a node does
 * not keep the cluster's time, and reports only its wall clock. */
void timekeeper_answer_bare(struct driver *driver, const struct messages_frame *frame);

/* Returns the cluster's time as Unix time, on any member. A node that does not know it yet returns
 * its wall clock. */
uint64_t timekeeper_unix_ms(struct replica *replica);

/* Whether this node has started its clock as the leader of the current term. timekeeper_now() and
 * timekeeper_stamp() require this. */
bool timekeeper_is_ready(const struct replica *replica);
struct timekeeper_time timekeeper_now(const struct replica *replica);
/* Overwrites the timestamp of a command, which must be valid, with *time. So the requester's clock
 * does not matter. A COMMAND_CLOCK is left as it is, and instead updates *time for the commands
 * after it. */
void timekeeper_stamp(struct timekeeper *timekeeper, struct timekeeper_time *time, void *command,
                      size_t bytes);

#endif
