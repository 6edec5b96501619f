/* The status of the replica, which the Raft loop publishes for other threads: replica_status and
 * replica_is_leader in status.h. */
#ifndef TIERKV_CLUSTER_REPLICA_STATUS_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_STATUS_PRIVATE_H

#include "cluster/replica/replica.h"
#include "state/machine/state.h"

#include <pthread.h>
#include <raft.h>
#include <stdatomic.h>

/* The data that the Raft loop shares with other threads. Only status.c writes it. */
struct status {
    _Atomic uint64_t version;
    _Atomic uint64_t leads_until_ms; /* Until when this node counts as the leader, or 0 */
    _Atomic bool removed;            /* The cluster no longer lists this node */
    _Atomic bool in_wrong_cluster;   /* `wrong_cluster` is not empty */
    _Atomic bool is_importing;
    _Atomic uint64_t kept_revision;
    pthread_mutex_t mutex; /* Guards the fields below */
    struct state_copies copies;
    struct replica_status published;
    uint64_t published_ms;
    struct replica_cold_disk cold_disk; /* The last reported state of the cold disk */
    char join_refusal[REPLICA_REFUSAL_BYTES];
    char wrong_cluster[REPLICA_REFUSAL_BYTES];
    /* The rival last reported to replica_rival_seen: another running cluster that descends from the
     * same original cluster. */
    struct replica_rival rival_seen;
    uint64_t settled_ms; /* When this node started, or last found or lost its leader */
};

void status_open(struct status *status);
void status_close(struct status *status);

/* Publishes a new copy of the status. Call it on the Raft loop, or on the thread that starts the
 * loop. */
void status_publish(struct replica *replica);
/* Publishes the status if an important field has changed, such as role, term or leader. Otherwise
 * it only updates `leads_until_ms`. Call it on the Raft loop. */
void status_refresh(struct replica *replica);
/* Copies the state of the cold disk that was last passed to replica_on_cold_disk. */
void status_cold_disk(struct status *status, struct replica_cold_disk *ret_disk);
/* Returns and clears `rival_seen`, the last sighting of another cluster with the same origin.
 * Returns false if there was no sighting since the previous call. */
bool status_rival_take(struct status *status, struct replica_rival *ret_rival);

#endif
