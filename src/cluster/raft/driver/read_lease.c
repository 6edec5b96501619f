/* The read lease: the time in which no other node can be elected, so that this leader may answer
 * reads from its state without asking anybody (Ongaro's thesis, section 6.4.1).
 *
 * The probe of each read round (read_index.c) asks for a "promise" of some milliseconds. A voter
 * that answers gives no vote for that long, not even to itself. It forgets its promises in a
 * restart, so it then keeps the longest possible one. The answer repeats the duration, so both
 * sides agree on it whatever their settings.
 *
 * The leader counts each promise from the moment at which it sent the probe, and the voter from a
 * later moment. The lease lasts while a majority of the voters is bound. Every election needs one
 * of those voters. This relies only on the clocks running at about the same rate.
 *
 * A failover waits for the promises, so they are short. The leader renews them only while reads
 * come.
 *
 * The votes for a successor that got TimeoutNow are exempt. The leader suspends its lease before it
 * sends that message: see driver_read_lease_is_suspended.
 */
#include "cluster/raft/driver/driver.h"

/* A promise lasts this long, plus ROUND_TRIPS round trips, up to DRIVER_PROMISE_MS_MAX. A renewal
 * that begins in the middle of the lease then arrives in time. */
#define PROMISE_MS_MIN 50
#define ROUND_TRIPS    4
/* The leader does not count the last eighth of a promise. That covers clocks that run at different
 * rates, and times that are rounded to milliseconds. */
#define MARGIN_DIVISOR 8

/* ---- The voter ---- */

/* The driver's usual time may date from before the arrival of a message. */
static void promise_make(struct driver *driver, uint64_t ms)
{
    const uint64_t until_ms = driver->callbacks->clock_ms(driver->context) + ms;
    if (until_ms > driver->promise_until_ms) {
        driver->promise_until_ms = until_ms;
    }
}

void driver_promise_assume(struct driver *driver)
{
    promise_make(driver, DRIVER_PROMISE_MS_MAX);
}

void driver_promise_give(struct driver *driver, struct raft_append_entries *append)
{
    struct driver_probe probe;
    if (!driver_probe_decode(append->prev_log_index, &probe) || probe.promise_ms == 0) {
        return;
    }
    if (append->term >= driver->raft.current_term) {
        promise_make(driver, probe.promise_ms);
        return;
    }
    /* A deposed leader must not hold up elections. The answer then shows no promise. */
    probe.promise_ms = 0;
    append->prev_log_index = driver_probe_encode(probe);
}

bool driver_promise_binds(const struct driver *driver)
{
    return driver->raft.state != RAFT_LEADER &&
           driver->callbacks->now_ms(driver->context) < driver->promise_until_ms;
}

/* ---- The leader ---- */

uint64_t driver_read_lease_ask(struct driver *driver)
{
    struct driver_read_lease *lease = &driver->read_lease;
    const uint64_t ms = PROMISE_MS_MIN + ROUND_TRIPS * lease->round_trip_ms;
    lease->sent_ms[driver->nonce % DRIVER_ROUNDS_KEPT] = driver->nonce_ms;
    return ms < DRIVER_PROMISE_MS_MAX ? ms : DRIVER_PROMISE_MS_MAX;
}

static uint64_t bound_until_ms(const struct driver_peer *peer)
{
    return peer->bound_until_ms;
}

void driver_read_lease_answered(struct driver *driver, struct driver_peer *peer,
                                struct driver_probe probe)
{
    struct driver_read_lease *lease = &driver->read_lease;
    if (probe.promise_ms == 0 || driver->nonce - probe.nonce >= DRIVER_ROUNDS_KEPT) {
        return;
    }
    const uint64_t sent_ms = lease->sent_ms[probe.nonce % DRIVER_ROUNDS_KEPT];
    const uint64_t span_ms = probe.promise_ms - probe.promise_ms / MARGIN_DIVISOR;
    if (sent_ms + span_ms > peer->bound_until_ms) {
        peer->bound_until_ms = sent_ms + span_ms;
    }
    const uint64_t until_ms = driver_majority_ms(driver, bound_until_ms);
    if (until_ms > lease->until_ms) {
        lease->until_ms = until_ms;
        lease->renew_ms = until_ms - span_ms / 2;
        driver_round_trip_note(&lease->round_trip_ms,
                               driver->callbacks->now_ms(driver->context) - sent_ms);
    }
}

void driver_read_lease_end(struct driver *driver)
{
    driver->read_lease.until_ms = 0;
    for (size_t i = 0; i < driver->n_peers; i++) {
        driver->peers[i].bound_until_ms = 0;
    }
}

void driver_read_lease_sending(struct driver *driver, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type == RAFT_APPEND_ENTRIES && append->term == driver->raft.current_term &&
        append->leader_commit > driver->read_lease.commit_told) {
        driver->read_lease.commit_told = append->leader_commit;
    }
}

/* Promises are not enough in these cases:
 *
 * - The state lacks entries of earlier leaders.
 * - The state lacks entries that a follower may have applied, and shown to a client.
 * - A successor may take over without waiting for the promises.
 * - The voters change, so that another majority may count.
 */
bool driver_read_lease_is_suspended(const struct driver *driver)
{
    return !driver_is_leader(driver) || driver->applied < driver->election_index ||
           driver->applied < driver->read_lease.commit_told || driver_transferring(driver) ||
           driver->applied < driver->handover_index ||
           driver->raft.configuration_uncommitted_index != 0;
}

uint64_t driver_read_lease_until_ms(const struct driver *driver)
{
    if (driver_read_lease_is_suspended(driver)) {
        return 0;
    }
    return driver_is_only_voter(driver) ? UINT64_MAX : driver->read_lease.until_ms;
}
