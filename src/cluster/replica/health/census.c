/* See census.h. */
#include "cluster/replica/health/census.h"

#include <assert.h>
#include <stdlib.h>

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

/* Of two clocks in the middle, prefers one that was right so far, and then the one nearer to the cluster's. */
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
    /* A member that was right so far weighs a little more, so that it is not blamed when the others are away. */
    int for_leader = 0;
    for (const struct census_row *at = census->rows; at < census->rows + census->n; at++) {
        const int weight = 2 * REPLICA_MEMBERS_MAX + !at->differs;
        for_leader += at->state == CENSUS_LIKE_LEADER     ? weight
                      : at->state == CENSUS_UNLIKE_LEADER ? -weight
                                                          : 0;
    }
    return (row->state == CENSUS_UNLIKE_LEADER) == (for_leader >= 0);
}
