/* The leader's table of the members' reports about their clocks and states. It tells who differs
 * from the majority.
 *
 * Members are compared with the leader, but the leader may be the one that is wrong. So the
 * cluster's time is the median of all clocks, and its state is the leader's unless most members
 * have another.
 *
 * That is enough for a warning, but not to stop a member: the reports refer to different log
 * indexes, and a difference may begin or end between them. So a difference opens a "ballot", in
 * which all members report their state at the same index.
 *
 * These functions do no I/O and read no clock.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_CENSUS_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_CENSUS_H

#include "cluster/replica/status.h"

/* A wall clock, compared with the leader's. */
struct census_clock {
    bool is_known;
    int64_t ahead_ms;
    int64_t error_ms; /* Uncertainty of ahead_ms, in either direction: half the round trip */
};

struct census_row {
    uint64_t raft_id;
    uint64_t told_ms;
    uint64_t flushed_index; /* The member's engine has flushed the entries up to here */
    struct census_clock clock;
    /* The member's clock was last judged wrong. Breaks a tie between two halves of the cluster. */
    bool is_skewed;
    enum { CENSUS_NOT_COMPARED, CENSUS_LIKE_LEADER, CENSUS_UNLIKE_LEADER } state;
    bool differs; /* The member's state was last judged to differ from the majority's */
    enum { CENSUS_SPARE, CENSUS_OBSERVER, CENSUS_VOTER } role;
    uint64_t compared_index; /* The log index at which `state` was determined */
    uint64_t fingerprint; /* A hash of the member's state at the ballot's index; 0: not reported */
    bool is_outvoted;     /* The member's state has lost a ballot */
};

/* The table of reports, with a row for the leader too. Initialize it with zeros. */
struct census {
    /* How far the cluster's Unix time, by which keys expire, is ahead of the leader's wall clock.
     */
    int64_t cluster_ahead_ms;
    /* Numbers of voters and observers in the cluster, including those that have no row. */
    size_t n_voters, n_observers;
    uint64_t ballot_index, ballot_ms; /* The ballot's log index and start time; 0: no ballot */
    size_t n;
    struct census_row rows[REPLICA_MEMBERS_MAX];
};

/* Finds or adds the member's row, which is valid until census_forget. Returns NULL if the table is
 * full. */
struct census_row *census_row(struct census *census, uint64_t raft_id, uint64_t now_ms);
/* Drops the rows of members that have not reported for `age_ms`. */
void census_forget(struct census *census, uint64_t now_ms, uint64_t age_ms);

/* Returns how far the row's clock is ahead of the median clock; negative if it is behind. The
 * result is moved towards 0 by the uncertainty of both clocks. The row's clock must be known. */
int64_t census_skew_ms(const struct census *census, const struct census_row *row);
/* Whether the row's state differs from that of the majority. Without a majority, the leader's state
 * counts as right. The row must not be CENSUS_NOT_COMPARED. */
bool census_differs(const struct census *census, const struct census_row *row);
/* Whether the leader's state is disputed: it differs from a voter's, and no majority of the voters
 * shares it. Only such a majority ends a dispute. */
bool census_disputes_leader(const struct census *census, bool was_disputed);

/* Opens a ballot about the states at `index`. Returns false if the current ballot has the same
 * index, or was opened less than 3 seconds ago. */
bool census_ballot_open(struct census *census, uint64_t index, uint64_t now_ms);
/* Returns the fingerprint that has won the ballot, or 0 if none has yet. No later vote can change
 * the winner. */
uint64_t census_ballot_winner(const struct census *census);

#endif
