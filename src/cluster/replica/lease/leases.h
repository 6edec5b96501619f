/* Time of leases, and of keys that end by themselves. Only the leader measures it.
 *
 * A renewal changes the leader's memory alone. When a lease is over, the leader proposes
 * COMMAND_LEASE_END; when keys are over, COMMAND_EXPIRE. A new leader knows from the state how long
 * each lease lasts. It adds an election timeout, since nobody could renew while there was no leader. A majority confirms
 * each renewal. A former leader of an earlier release asks none, and may renew until its own lease ends.
 * So no time to live begins before then (driver_former_lease_ms).
 * For the sake of long leases the leader notes once a minute how long they still last. Before it
 * renews such a lease, it takes the note back: a later leader would end the lease too early.
 *
 * So a lease that is renewed in time never ends. Another one ends after its time to live, plus what
 * changes of the leader add. Time in which the leader's process stood still does not count.
 *
 * Without memory, a turn does nothing and the next one tries again. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_LEASES_H
#define TIERKV_CLUSTER_REPLICA_LEASE_LEASES_H

#include "cluster/replica/queue.h"

struct state_lease;

struct leases_entry {
    uint64_t id; /* 0: this place is free */
    uint64_t ttl_ms;
    uint64_t ends_ms;  /* By leases.clock_ms */
    uint64_t noted_ms; /* How long it still lasts for the next leader */
    bool ending;       /* COMMAND_LEASE_END is proposed; it is proposed again at ends_ms */
};

/* Begins as zeros. Only leases.c writes it. */
struct leases {
    struct leases_entry *entries; /* By the hash of the id. NULL: this node does not lead */
    size_t n, capacity;
    /* Time while the loop runs. Requests that wait for a loop that stands still must not find that
     * their lease is over. Everything here is measured by it */
    uint64_t clock_ms;
    uint64_t turned_ms; /* When leases_turn ran last, by the loop's clock */
    uint64_t first_ms;  /* No lease ends before */
    uint64_t note_ms;   /* When to note the next time */
    uint64_t expiring;  /* Log index of the last COMMAND_EXPIRE */
    bool
        is_preloading; /* The next one waits for the SSD: call leases_turn when the engine is ready */
    bool is_reading;   /* The same for the table, or for the first question */
    struct operation_queue questions; /* Confirmed ones that wait for that */
    struct operation_queue renewing;  /* Renewals that wait until a note is taken back */
};

/* Every REPLICA_HOUSEKEEPING_MS. */
void leases_turn(struct replica *replica);
/* Takes a REPLICA_LEASE_RENEW or REPLICA_LEASE_GET operation. */
void leases_take(struct replica *replica, struct replica_operation *operation);
/* For state_hooks.lease. */
void leases_changed(struct replica *replica, const struct state_lease *lease);
/* An entry has postponed this write. If it ends a lease, that end is not proposed a second time. */
void leases_postponed(struct replica *replica, const struct replica_operation *write);
/* Forgets everything: this node does not lead, or ends. Waiting renewals return with the status. */
void leases_forget(struct replica *replica, int status);

/* Gives the lease its full time again. False: it is over, or this node measures no time. */
bool leases_renew(struct replica *replica, uint64_t id);
/* False: the lease has ended. */
bool leases_last(const struct replica *replica, uint64_t id);

#endif
