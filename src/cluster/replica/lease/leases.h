/* Expires leases, and keys that have a TTL. Only the leader measures their time.
 *
 * - When a lease expires, the leader proposes COMMAND_LEASE_END. When keys expire, it proposes
 *   COMMAND_EXPIRE.
 * - A renewal normally changes only the leader's memory. A majority confirms the leader for each
 *   renewal.
 * - A new leader reads from the state how long each lease lasts. It adds an election timeout, since
 *   nobody could renew while there was no leader.
 * - Once a minute, the leader logs the remaining time of long leases. Before it acknowledges the
 *   renewal of such a lease, it logs the full TTL again, so that a later leader does not end the
 *   lease too early.
 * - A client hears that a lease has ended only after the end is applied, because the next leader
 *   would start the lease anew. Until then a renewal waits, and a query finds no time left.
 *
 * So a lease that is renewed in time never expires. Any other lease expires after its TTL, plus the
 * time that failovers add. Time in which the leader's process was paused does not count.
 *
 * If memory runs out, leases_turn() does nothing, and its next call tries again. Runs on the Raft
 * loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_LEASES_H
#define TIERKV_CLUSTER_REPLICA_LEASE_LEASES_H

#include "cluster/replica/queue.h"

struct state_lease;

struct leases_entry {
    uint64_t id; /* 0: this slot is free */
    uint64_t ttl_ms;
    uint64_t ends_ms;  /* Deadline, on the clock leases.clock_ms */
    uint64_t noted_ms; /* The remaining time in the log, from which the next leader would start */
    bool ending;       /* COMMAND_LEASE_END is proposed; it is proposed again at ends_ms */
    bool has_ended;    /* The end is applied, and further commands delete the remaining keys */
};

/* The leader's lease timers. Starts zeroed. Only leases.c writes it. */
struct leases {
    /* Hash table by lease id. NULL until this node leads and has loaded the leases. */
    struct leases_entry *entries;
    size_t n, capacity;
    /* The clock for all lease deadlines. It advances only while the Raft loop runs, so a lease does
     * not expire while its renewal waits for a stalled loop. */
    uint64_t clock_ms;
    uint64_t turned_ms; /* When leases_turn ran last, by the loop's clock */
    uint64_t first_ms;  /* No lease expires before this time */
    uint64_t note_ms;   /* When the remaining times are next written to the Raft log */
    uint64_t expiring;  /* Log index of the last COMMAND_EXPIRE */
    /* The list of expired keys for the next COMMAND_EXPIRE is being read from the SSD. Call
     * leases_turn() again when the storage engine's on_ready callback wakes the Raft loop. */
    bool is_preloading;
    /* Data is being read from the SSD: either the leases for `entries`, or the data for the first
     * operation in `questions`. Call leases_turn() when the engine is ready. */
    bool is_reading;
    /* Renewals and queries that wait for data from the SSD. For each of them, a majority has
     * already confirmed that this node leads. */
    struct replica_queue questions;
    /* Renewals that wait for the log: for the full TTL of their lease, or for its end. */
    struct replica_queue renewing;
};

/* Advances the lease clock, and on the leader proposes the end of expired leases and keys. Call it
 * every REPLICA_HOUSEKEEPING_MS. */
void leases_turn(struct replica *replica);
/* Takes over a REPLICA_LEASE_RENEW or REPLICA_LEASE_GET operation, and answers it after a majority
 * has confirmed the leader. */
void leases_take(struct replica *replica, struct replica_operation *operation);
/* Updates the timers after an applied command has created, changed or ended a lease. Called from
 * state_hooks.lease. */
void leases_changed(struct replica *replica, const struct state_lease *lease);
/* Call this when the state machine has postponed `write` to a later log entry. If the write ends a
 * lease, its retry timer restarts, so that the end is not proposed twice. */
void leases_postponed(struct replica *replica, const struct replica_operation *write);
/* Proposes the deletion of the expired keys that a postponed transaction names. Call it before the
 * transaction is queued again, while its keys are in memory. */
void leases_expire_named(struct replica *replica, const struct replica_operation *write);
/* Whether `write` is the replica's own command to end a lease that is not ending. A client may have
 * revoked the expired lease, and made a new one with the same id, while the write waited. */
bool leases_end_is_outdated(const struct replica *replica, const struct replica_operation *write);
/* Drops all timers, for example when this node loses leadership or stops. Waiting operations return
 * with `status`. */
void leases_forget(struct replica *replica, int status);

/* Gives the lease its full TTL again. Returns false if the lease has expired, or if this node has
 * no timers loaded. */
bool leases_renew(struct replica *replica, uint64_t id);
/* Whether the lease still exists. Also returns true if this node has no timers loaded, and so
 * cannot tell. */
bool leases_last(const struct replica *replica, uint64_t id);

#endif
