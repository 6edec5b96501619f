/* What only the replica does with operations. */
#ifndef TIERKV_CLUSTER_REPLICA_OPERATION_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_OPERATION_PRIVATE_H

#include "cluster/replica/operation.h"

struct state_result;

/* A write of the replica itself. It was never admitted, and nobody gets its result. */
static inline bool operation_is_own(const struct replica_operation *operation)
{
    return operation->reply == NULL && operation->returned == NULL;
}

/* Sets the results of a write, and takes over their memory. Returns its status. */
int operation_result(struct replica_operation *operation, const struct state_result *result);
/* Whether the names and addresses are valid that this type of change needs. */
bool operation_change_is_valid(enum replica_operation_type type,
                               const struct replica_change *change);

#endif
