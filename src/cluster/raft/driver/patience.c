/* Decides how long a follower waits for a silent leader: its "patience". failover.c acts on it.
 *
 * With a fixed timeout, the patience is the election timeout. Otherwise that is only its upper
 * limit, and the follower goes by what it has seen. A message is "late" by the time for which the
 * silence before it has exceeded a heartbeat interval.
 *
 *   the follower has seen                               its patience
 *   punctual messages, and short round trips            PATIENCE_MS_MIN
 *   a late message, or long round trips                 more, in proportion
 *   this leader for less than an election timeout       the election timeout
 *   a leader that it took for lost, but that was alive  the election timeout, for WARY_MS
 *
 * A silence beyond the election timeout teaches nothing, since no patience would have covered it.
 *
 * A paused follower hears nothing, and its leader may have been paused with it. So a follower looks
 * at the clock in short steps during a silence, and does not count the time by which a look is
 * late.
 *
 * Safety does not depend on any of this. The read lease has its own promises (read_lease.c), and a
 * pre-vote keeps the leader as long as a majority still waits for it.
 */
#include "cluster/raft/driver/driver.h"

#include "base/number.h"

/* Long enough for one lost heartbeat, which TCP repeats when the next one arrives. */
#define PATIENCE_MS_MIN 250
/* The next delay may be several times as long as the worst one so far. */
#define LATENESS_FACTOR 4
/* Repeating a lost packet takes a round trip or two. */
#define ROUND_TRIPS 3
/* A late message counts half as much after this time. */
#define HALF_LIFE_MS 60000
#define WARY_MS      (20 * 60000)
#define LOOK_MS      25

static uint64_t now_of(const struct driver *driver)
{
    return driver->callbacks->now_ms(driver->context);
}

/* Returns the worst lateness of this leader, reduced for its age. */
static uint64_t lateness_ms(const struct driver_patience *patience, uint64_t now)
{
    const uint64_t halvings = (now - patience->late_at_ms) / HALF_LIFE_MS;
    return halvings < 64 ? patience->late_ms >> halvings : 0;
}

/* Returns the patience for the silence that began with the leader's last message. */
static uint64_t patience_ms(const struct driver *driver)
{
    const struct driver_patience *patience = &driver->patience;
    const uint64_t timeout_ms = driver->raft.election_timeout;
    const uint64_t heartbeat_ms = driver->raft.heartbeat_timeout;
    const bool knows_leader = patience->term == driver->raft.current_term &&
                              patience->heard_ms >= patience->met_ms + timeout_ms;
    if (!patience->adapts || !knows_leader || patience->heard_ms < patience->wary_until_ms) {
        return timeout_ms;
    }
    const uint64_t least_ms = number_max(PATIENCE_MS_MIN, heartbeat_ms * 5 / 2);
    const uint64_t link_ms = heartbeat_ms +
                             LATENESS_FACTOR * lateness_ms(patience, patience->heard_ms) +
                             ROUND_TRIPS * driver->failover.round_trip_ms;
    return number_min(number_max(least_ms, link_ms), timeout_ms);
}

void driver_patience_leader_heard(struct driver *driver, raft_id leader)
{
    struct driver_patience *patience = &driver->patience;
    const uint64_t now = now_of(driver);
    const uint64_t silence_ms = now - patience->heard_ms;
    const uint64_t heartbeat_ms = driver->raft.heartbeat_timeout;
    const uint64_t timeout_ms = driver->raft.election_timeout;
    if (patience->term != driver->raft.current_term) {
        patience->leader = leader;
        patience->term = driver->raft.current_term;
        patience->met_ms = now;
        patience->late_ms = 0;
    } else if (silence_ms > heartbeat_ms) {
        const uint64_t late_ms = silence_ms - heartbeat_ms;
        if (late_ms > timeout_ms / 4) {
            patience->interrupted_ms = now;
        }
        if (silence_ms < timeout_ms && late_ms >= lateness_ms(patience, now)) {
            patience->late_ms = late_ms;
            patience->late_at_ms = now;
        }
    }
    patience->heard_ms = now;
    /* A punctual heartbeat arrives before the first look, so an idle follower never wakes for one.
     */
    patience->look_ms = now + heartbeat_ms * 3 / 2;
    patience->paused_ms = 0;
}

void driver_patience_peer_heard(struct driver *driver, raft_id id)
{
    struct driver_patience *patience = &driver->patience;
    const uint64_t now = now_of(driver);
    if (id == patience->given_up && now < patience->mistake_until_ms) {
        patience->wary_until_ms = now + WARY_MS;
    }
}

void driver_patience_lost(struct driver *driver)
{
    struct driver_patience *patience = &driver->patience;
    patience->given_up = patience->leader;
    patience->mistake_until_ms = patience->heard_ms + driver->raft.election_timeout;
}

/* Returns when the election timeout is over, by libraft's timer. */
static uint64_t limit_ms(const struct driver *driver)
{
    return driver->raft.election_timer_start + driver->raft.election_timeout;
}

uint64_t driver_patience_end_ms(const struct driver *driver)
{
    const uint64_t ms = patience_ms(driver) + driver->patience.paused_ms;
    return ms < driver->raft.election_timeout ? driver->patience.heard_ms + ms : limit_ms(driver);
}

uint64_t driver_patience_due_ms(const struct driver *driver)
{
    const uint64_t end_ms = driver_patience_end_ms(driver);
    return end_ms < limit_ms(driver) ? number_min(driver->patience.look_ms, end_ms) : end_ms;
}

void driver_patience_look(struct driver *driver, uint64_t now, uint64_t due_ms)
{
    struct driver_patience *patience = &driver->patience;
    if (now - due_ms > LOOK_MS / 2) {
        patience->paused_ms += now - due_ms + LOOK_MS;
    }
    patience->look_ms = now + LOOK_MS;
}
