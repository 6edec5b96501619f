/* Answers a REPLICA_CHANGES from the latest changes in memory (recent.h), or else passes it to the history. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_MEMORY_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_MEMORY_H

#include "cluster/replica/operation.h"

/* Begins as zeros. Only memory.c writes it. */
struct history_memory {
    bool watches_formers;      /* A watcher has asked for replaced values, and watchers remain */
    uint64_t formers_until_ms; /* Other reads may need those values until then */
};

void history_memory_take(struct replica *replica, struct replica_operation *operation);
/* Every REPLICA_HOUSEKEEPING_MS. */
void history_memory_tick(struct replica *replica);

#endif
