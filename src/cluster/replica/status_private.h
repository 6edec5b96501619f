/* The status of the replica, which the Raft loop publishes for other threads: replica_status and
 * replica_is_leader in status.h. */
#ifndef TIERKV_CLUSTER_REPLICA_STATUS_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_STATUS_PRIVATE_H

#include "cluster/replica/replica.h"
#include "state/machine/state.h"

#include <pthread.h>
#include <raft.h>
#include <stdatomic.h>

/* Only status.c writes it. */
struct status {
    _Atomic uint64_t version;
    _Atomic uint64_t leads_until_ms; /* See leader_lease_until_ms */
    _Atomic bool removed;            /* The cluster no longer lists this node */
    _Atomic bool is_importing;
    _Atomic uint64_t kept_revision;
    pthread_mutex_t mutex; /* Guards the members below */
    struct state_copies copies;
    struct replica_status published;
    uint64_t published_ms;
    struct replica_cold_disk cold_disk; /* See replica_on_cold_disk */
    char join_refusal[REPLICA_REFUSAL_BYTES];
    struct replica_rival rival_seen; /* See replica_rival_seen */
    uint64_t settled_ms;             /* Since when a leader is known, or none */
};

void status_open(struct status *status);
void status_close(struct status *status);

/* Raft loop, or the thread that starts it. */
void status_publish(struct replica *replica);
/* Raft loop. Publishes if the role, the term or the leader has changed. */
void status_refresh(struct replica *replica);
/* What replica_on_cold_disk was told last. */
void status_cold_disk(struct status *status, struct replica_cold_disk *ret_disk);
/* Whether replica_rival_seen was called since the last time, and with what. */
bool status_rival_take(struct status *status, struct replica_rival *ret_rival);

#endif
