/* The arithmetic of the cluster's clock, by which keys expire. expiry_clock.h explains the design.
 */
#include "cluster/replica/lease/expiry_clock.h"

#include <assert.h>
#include <stdlib.h>

#define AGREES_MS 100 /* The wall clock is used if it is within this of the cluster's clock */
/* The stored offset between the cluster's clock and Unix time is corrected only if it is wrong by
 * more than this. */
#define WRONG_MS 250
/* Allowed drift between two machines' clocks, from one message of the leader to the next. */
#define DRIFT_MS 1

static int64_t clamp(int64_t ms, int64_t least_ms, int64_t most_ms)
{
    return ms < least_ms ? least_ms : ms > most_ms ? most_ms : ms;
}

uint64_t expiry_clock_now(const struct expiry_clock *clock, struct expiry_reading now)
{
    assert(clock->runs);
    const uint64_t even_ms = now.machine_ms + (uint64_t)clock->ahead_ms;
    const uint64_t by_wall_ms = now.wall_ms - (uint64_t)clock->unix_ahead_ms;
    return llabs((int64_t)(by_wall_ms - even_ms)) <= AGREES_MS ? by_wall_ms : even_ms;
}

void expiry_clock_set(struct expiry_clock *clock, struct expiry_reading now, uint64_t time_ms)
{
    clock->runs = true;
    clock->ahead_ms = (int64_t)(time_ms - now.machine_ms);
}

void expiry_clock_told(struct expiry_clock *clock, struct expiry_reading now, uint64_t term,
                       uint64_t time_ms)
{
    const uint64_t least_ms = now.machine_ms + (uint64_t)clock->ahead_ms - DRIFT_MS;
    const bool is_late = clock->runs && term == clock->told_term && time_ms < least_ms;
    expiry_clock_set(clock, now, is_late ? least_ms : time_ms);
    clock->told_term = term;
}

void expiry_clock_recall(struct expiry_clock *clock, struct expiry_reading now,
                         const struct state_clock *note, uint64_t machine)
{
    if (!clock->runs && machine != 0 && note->machine == machine &&
        now.machine_ms >= note->machine_ms) {
        expiry_clock_set(clock, now, note->time_ms + (now.machine_ms - note->machine_ms));
    }
}

static int ms_compare(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* Fills ret_ms with how far each of n wall clocks is ahead of `unix_ms`, in ascending order. One of
 * the clocks is this node's. A "witness" is another voter's wall clock, known only within bounds;
 * the smallest difference within these bounds is used. The remaining clocks are unknown, and get 0.
 */
static void walls_compare(struct expiry_reading now, uint64_t unix_ms,
                          const struct expiry_witness *witnesses, size_t n_witnesses, size_t n,
                          int64_t ret_ms[static STATE_MEMBERS_MAX])
{
    assert(n_witnesses < n && n <= STATE_MEMBERS_MAX);
    const int64_t right_ms = (int64_t)(unix_ms - now.machine_ms);
    for (size_t i = 0; i < n; i++) {
        ret_ms[i] = i < n_witnesses
                        ? clamp(right_ms, witnesses[i].least_ms, witnesses[i].most_ms) - right_ms
                        : 0;
    }
    ret_ms[n - 1] = (int64_t)(now.wall_ms - unix_ms);
    qsort(ret_ms, n, sizeof(*ret_ms), ms_compare);
}

void expiry_clock_lead(struct expiry_clock *clock, struct expiry_reading now,
                       const struct state_clock *note, const struct expiry_witness *witnesses,
                       size_t n_witnesses)
{
    int64_t time_ms = (int64_t)now.machine_ms + clock->ahead_ms;
    if (!clock->runs) {
        int64_t ahead_ms[STATE_MEMBERS_MAX];
        walls_compare(now, now.wall_ms, witnesses, n_witnesses, n_witnesses + 1, ahead_ms);
        time_ms = (int64_t)now.wall_ms + ahead_ms[n_witnesses / 2] - note->unix_ahead_ms;
    }
    expiry_clock_set(clock, now, (uint64_t)clamp(time_ms, (int64_t)note->time_ms, INT64_MAX));
    clock->unix_ahead_ms = note->unix_ahead_ms;
}

int64_t expiry_clock_unix_ahead(const struct expiry_clock *clock, struct expiry_reading now,
                                const struct expiry_witness *witnesses, size_t n_witnesses,
                                size_t n_voters)
{
    const uint64_t unix_ms = expiry_clock_now(clock, now) + (uint64_t)clock->unix_ahead_ms;
    int64_t ahead_ms[STATE_MEMBERS_MAX];
    walls_compare(now, unix_ms, witnesses, n_witnesses, n_voters, ahead_ms);
    const int64_t wrong_ms = clamp(0, ahead_ms[(n_voters - 1) / 2], ahead_ms[n_voters / 2]);
    return clock->unix_ahead_ms + (llabs(wrong_ms) > WRONG_MS ? wrong_ms : 0);
}
