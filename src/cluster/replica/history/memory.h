/* Answers a REPLICA_CHANGES operation from the latest changes in memory (recent_changes.h). If
 * memory cannot answer, the operation goes on to the history. Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_MEMORY_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_MEMORY_H

#include "cluster/replica/operation.h"

/* Tracks whether any reader needs the values that writes replace. Starts zeroed. Only memory.c
 * writes it. */
struct history_memory {
    bool watches_formers; /* A watcher has asked for replaced values, and watchers remain */
    /* Until this time, reads other than watches may need replaced values. */
    uint64_t formers_until_ms;
};

void history_memory_take(struct replica *replica, struct replica_operation *operation);
/* Stops the loading of replaced values once nobody needs them. Call it every
 * REPLICA_HOUSEKEEPING_MS. */
void history_memory_tick(struct replica *replica);

#endif
