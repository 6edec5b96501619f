/* Lists who sees the result of a write that has passed all stages. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_RESULT_H
#define TIERKV_CLUSTER_REPLICA_WRITE_RESULT_H

#include "cluster/replica/operation.h"

struct state_result;

/* The active write was applied, in the entry with that index. */
void write_applied(struct replica *replica, struct replica_operation *write, uint64_t index,
                   const struct state_result *result);
/* This node will not apply it. After REPLICA_UNKNOWN another leader may. */
void write_failed(struct replica *replica, struct replica_operation *write, int status);

#endif
