/* What the members have told their leader about their clocks and states, and who differs from the majority.
 *
 * Members are compared with the leader, but the leader may be the one that is wrong. So the cluster's time is the
 * median of all clocks, and its state is the leader's unless most members have another.
 *
 * That is enough for a report, but not to stop a member: the rows tell of different log indexes, and a difference may
 * begin or end between them. So a difference opens a ballot, in which all tell their state at one index. Pure. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_CENSUS_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_CENSUS_H

#include "cluster/replica/status.h"

/* A wall clock, compared with the leader's. */
struct census_clock {
    bool is_known;
    int64_t ahead_ms;
    int64_t error_ms; /* In either direction: half the round trip */
};

struct census_row {
    uint64_t raft_id;
    uint64_t told_ms;
    struct census_clock clock;
    bool is_skewed; /* By its last verdict. Decides between two halves of the cluster */
    enum { CENSUS_NOT_COMPARED, CENSUS_LIKE_LEADER, CENSUS_UNLIKE_LEADER } state;
    bool differs; /* By its last verdict */
    enum { CENSUS_SPARE, CENSUS_OBSERVER, CENSUS_VOTER } role;
    uint64_t compared_index; /* Of `state` */
    uint64_t fingerprint;    /* Of its state at the ballot's index; 0: not told */
    bool is_outvoted;        /* In some ballot */
};

/* The leader has a row too. Zeros are a valid start. */
struct census {
    int64_t cluster_ahead_ms;     /* Of the leader's wall clock: the Unix time by which keys end */
    size_t n_voters, n_observers; /* With those that have no row */
    uint64_t ballot_index, ballot_ms; /* 0: there is no ballot */
    size_t n;
    struct census_row rows[REPLICA_MEMBERS_MAX];
};

/* Finds or adds the member's row, which is valid until census_forget. NULL: the table is full. */
struct census_row *census_row(struct census *census, uint64_t raft_id, uint64_t now_ms);
/* Drops the members that have told nothing for this long. */
void census_forget(struct census *census, uint64_t now_ms, uint64_t age_ms);

/* How far this known clock is surely ahead of the cluster's time; negative: behind. */
int64_t census_skew_ms(const struct census *census, const struct census_row *row);
/* Whether this compared state differs from that of the majority. Without a majority, the leader's counts. */
bool census_differs(const struct census *census, const struct census_row *row);
/* Whether the leader's state is disputed: unlike a voter's, and not like that of a majority of the voters. Only such
 * a majority ends a dispute. */
bool census_disputes_leader(const struct census *census, bool was_disputed);

/* Opens a ballot about a difference at that index. False: the last one is about the same, or still needs time. */
bool census_ballot_open(struct census *census, uint64_t index, uint64_t now_ms);
/* The fingerprint that has won the ballot. 0: none has yet. No later vote can change the winner. */
uint64_t census_ballot_winner(const struct census *census);

#endif
