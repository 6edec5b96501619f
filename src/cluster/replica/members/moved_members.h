/* Passes the new addresses of members that have moved to the Raft loop, from the thread that found
 * them. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_MOVED_MEMBERS_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_MOVED_MEMBERS_H

#include "cluster/raft/driver/driver.h"
#include "state/machine/state.h"

#include <pthread.h>
#include <stdatomic.h>

struct replica;

/* The addresses that the Raft loop has yet to take. Only moved_members.c writes this struct. */
struct moved {
    _Atomic bool any;      /* `members` has new entries */
    pthread_mutex_t mutex; /* Guards `members` */
    struct moved_member {
        raft_id id; /* 0: this slot is free */
        char address[DRIVER_ADDRESS_BYTES];
    } members[STATE_MEMBERS_MAX];
};

void moved_open(struct moved *moved);
void moved_close(struct moved *moved);
/* Gives the new addresses to the driver, which sends its messages there from then on. Call it on
 * the Raft loop. */
void moved_take(struct replica *replica);

#endif
