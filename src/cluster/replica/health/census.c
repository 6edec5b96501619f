/* Evaluates the members' reports on the leader, to find clocks and states that differ from the
 * majority's. In a "ballot", all members report their state at the same log index. See census.h. */
#include "cluster/replica/health/census.h"

#include <assert.h>
#include <stdlib.h>

/* A new ballot may replace the current one after this time. So a member that could not report its
 * state at the old ballot's index gets another chance. */
#define BALLOT_MS 3000

struct census_row *census_row(struct census *census, uint64_t raft_id, uint64_t now_ms)
{
    size_t i = 0;
    while (i < census->n && census->rows[i].raft_id != raft_id) {
        i++;
    }
    if (i == REPLICA_MEMBERS_MAX) {
        return NULL;
    }
    if (i == census->n) {
        census->rows[census->n++] = (struct census_row){.raft_id = raft_id};
    }
    census->rows[i].told_ms = now_ms;
    return &census->rows[i];
}

void census_forget(struct census *census, uint64_t now_ms, uint64_t age_ms)
{
    size_t n = 0;
    for (size_t i = 0; i < census->n; i++) {
        if (now_ms - census->rows[i].told_ms < age_ms) {
            census->rows[n++] = census->rows[i];
        }
    }
    census->n = n;
}

/* Returns the median of the known clocks. With an even number of clocks, two are in the middle. It
 * then prefers the one that was not judged wrong so far, and next the one nearer to the cluster's
 * time. */
static const struct census_clock *median_of(const struct census *census)
{
    const struct census_row *sorted[REPLICA_MEMBERS_MAX];
    size_t n = 0;
    for (const struct census_row *row = census->rows; row < census->rows + census->n; row++) {
        if (!row->clock.is_known) {
            continue;
        }
        size_t at = n++;
        for (; at > 0 && sorted[at - 1]->clock.ahead_ms > row->clock.ahead_ms; at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = row;
    }
    assert(n > 0);
    const struct census_row *low = sorted[(n - 1) / 2], *high = sorted[n / 2];
    if (low->is_skewed != high->is_skewed) {
        return low->is_skewed ? &high->clock : &low->clock;
    }
    return llabs(low->clock.ahead_ms - census->cluster_ahead_ms) <
                   llabs(high->clock.ahead_ms - census->cluster_ahead_ms)
               ? &low->clock
               : &high->clock;
}

int64_t census_skew_ms(const struct census *census, const struct census_row *row)
{
    const struct census_clock *median = median_of(census);
    const int64_t skew_ms = row->clock.ahead_ms - median->ahead_ms;
    const int64_t error_ms = row->clock.error_ms + median->error_ms;
    return skew_ms > error_ms ? skew_ms - error_ms : skew_ms < -error_ms ? skew_ms + error_ms : 0;
}

bool census_differs(const struct census *census, const struct census_row *row)
{
    /* Count the members whose state equals the leader's, against those whose state differs. A
     * member that has not been judged wrong so far weighs a little more. So such a member is not
     * blamed if absent members cause a tie. */
    int for_leader = 0;
    for (const struct census_row *at = census->rows; at < census->rows + census->n; at++) {
        const int weight = 2 * REPLICA_MEMBERS_MAX + !at->differs;
        for_leader += at->state == CENSUS_LIKE_LEADER     ? weight
                      : at->state == CENSUS_UNLIKE_LEADER ? -weight
                                                          : 0;
    }
    return (row->state == CENSUS_UNLIKE_LEADER) == (for_leader >= 0);
}

bool census_disputes_leader(const struct census *census, bool was_disputed)
{
    size_t n_like = 0, n_unlike = 0;
    for (const struct census_row *row = census->rows; row < census->rows + census->n; row++) {
        n_like += row->role == CENSUS_VOTER && row->state == CENSUS_LIKE_LEADER;
        n_unlike += row->role == CENSUS_VOTER && row->state == CENSUS_UNLIKE_LEADER;
    }
    return 2 * n_like <= census->n_voters && (n_unlike > 0 || was_disputed);
}

bool census_ballot_open(struct census *census, uint64_t index, uint64_t now_ms)
{
    assert(index != 0);
    if (census->ballot_index == index ||
        (census->ballot_index != 0 && now_ms - census->ballot_ms < BALLOT_MS)) {
        return false;
    }
    census->ballot_index = index;
    census->ballot_ms = now_ms;
    for (size_t i = 0; i < census->n; i++) {
        census->rows[i].fingerprint = 0;
    }
    return true;
}

/* Whether the state with this fingerprint has won the ballot. Normally it needs a majority of the
 * voters. If exactly half of the voters have it, or there is only one voter, it needs a majority of
 * voters and observers together, and at least two nodes. So the report of a single node never stops
 * another. */
static bool wins(const struct census *census, uint64_t fingerprint)
{
    size_t n_voters = 0, n_observers = 0;
    for (const struct census_row *row = census->rows; row < census->rows + census->n; row++) {
        n_voters += row->fingerprint == fingerprint && row->role == CENSUS_VOTER;
        n_observers += row->fingerprint == fingerprint && row->role == CENSUS_OBSERVER;
    }
    assert(n_voters <= census->n_voters && n_observers <= census->n_observers);
    if (census->n_voters > 1 && 2 * n_voters != census->n_voters) {
        return 2 * n_voters > census->n_voters;
    }
    const size_t n = n_voters + n_observers;
    return n > 1 && 2 * n > census->n_voters + census->n_observers;
}

uint64_t census_ballot_winner(const struct census *census)
{
    for (const struct census_row *row = census->rows; row < census->rows + census->n; row++) {
        if (row->fingerprint != 0 && wins(census, row->fingerprint)) {
            return row->fingerprint;
        }
    }
    return 0;
}
