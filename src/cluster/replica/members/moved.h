/* Members that are found at another address than the configured one. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_MOVED_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_MOVED_H

#include "cluster/raft/driver/driver.h"
#include "state/machine/state.h"

#include <pthread.h>
#include <stdatomic.h>

struct replica;

/* Only moved.c writes it. */
struct moved {
    _Atomic bool any;      /* There are new entries */
    pthread_mutex_t mutex; /* Guards the members below */
    struct moved_member {
        raft_id id; /* 0: this slot is free */
        char address[DRIVER_ADDRESS_BYTES];
    } members[STATE_MEMBERS_MAX];
};

void moved_open(struct moved *moved);
void moved_close(struct moved *moved);
/* Raft loop. From then on, messages go to the addresses where members were found. */
void moved_take(struct replica *replica);

#endif
