/* Computes the time until which other threads may assume that this node leads.
 * See leader_trust.h.
 *
 * A deposed leader may keep its trust for up to one election timeout. Nothing that must be exact
 * relies on it:
 *
 * - Writes, `consistent` reads, and renewals of leases, sessions and TTL checks all need a
 *   majority's answer.
 * - Only log entries end keys and lock delays, or decide who holds a lock.
 * - Answers to writes that need no entry, such as "no such lease", follow a confirmation by a
 *   majority.
 */
#include "cluster/raft/driver/leader_trust.h"

#include "cluster/raft/driver/driver.h"

#include <time.h>

/* The coarse clock may be late by one tick of the kernel. */
#define CLOCK_LATE_MS 10
/* The heartbeat intervals that a leader must allow for a majority's response. Voters answer each
 * heartbeat, which may itself be late by one interval. */
#define HEARTBEATS 3

/* Reads the coarse monotonic clock, which costs only a few nanoseconds. That matters because client
 * requests call this function. */
uint64_t leader_trust_clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Returns `ms`, but at least HEARTBEATS heartbeat intervals. */
static uint64_t at_least_heartbeats(const struct driver *driver, uint64_t ms)
{
    uint64_t least = HEARTBEATS * (uint64_t)driver->raft.heartbeat_timeout;
    return ms > least ? ms : least;
}

/* Returns the duration of the trust: seven eighths of the election timeout, or more if heartbeats
 * are rare. The margin is needed because a voter's timeout begins with the leader's message, but
 * the trust with the later response. */
static uint64_t span_ms(const struct driver *driver)
{
    const uint64_t timeout_ms = driver->raft.election_timeout;
    const uint64_t ms = at_least_heartbeats(driver, timeout_ms - timeout_ms / 8);
    return ms < timeout_ms ? ms : timeout_ms;
}

void leader_trust_turn(struct leader_trust *trust, const struct driver *driver, uint64_t now_ms)
{
    if (trust->turned_ms != 0 &&
        now_ms - trust->turned_ms >
            at_least_heartbeats(driver, driver->raft.election_timeout / 2)) {
        trust->doubts++;
    }
    trust->turned_ms = now_ms;
}

static void answered(void *owner, int status, raft_index)
{
    struct leader_trust *trust = owner;
    if (status == 0 && trust->settled < trust->asked) {
        trust->settled = trust->asked;
    }
    trust->asked = 0;
}

void leader_trust_settle(struct leader_trust *trust, struct driver *driver)
{
    if (!driver_is_leader(driver)) {
        /* A node that does not lead needs no confirmation of its leadership: a later election asks
         * the voters anyway. */
        trust->settled = trust->doubts;
        return;
    }
    if (trust->settled == trust->doubts || trust->asked != 0) {
        return;
    }
    trust->asked = trust->doubts;
    if (driver_read(driver, answered, trust) != 0) {
        trust->asked = 0; /* The next call retries */
    }
}

uint64_t leader_trust_until_ms(const struct leader_trust *trust, const struct driver *driver)
{
    if (!driver_is_leader(driver) || driver->applied < driver->election_index) {
        return 0;
    }
    if (driver_is_only_voter(driver)) {
        return LEADER_TRUST_FOR_EVER;
    }
    if (trust->settled != trust->doubts || driver_transferring(driver) ||
        driver->applied < driver->handover_index) {
        return 0;
    }
    const uint64_t followed_ms = driver_majority_followed_ms(driver);
    return followed_ms != 0 ? followed_ms + span_ms(driver) - CLOCK_LATE_MS : 0;
}
