/* Functions on operations that only the replica uses. An operation is a request to the Raft loop: a
 * write, a read, or a change of the membership, for example. */
#ifndef TIERKV_CLUSTER_REPLICA_OPERATION_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_OPERATION_PRIVATE_H

#include "cluster/replica/operation.h"

struct state_result;

/* Whether the replica itself has made this write. Such a write does not count against the limit of
 * waiting operations, and nobody gets its result. */
static inline bool operation_is_own(const struct replica_operation *operation)
{
    return operation->reply == NULL && operation->returned == NULL;
}

/* Copies the state machine's result into a write. The write becomes the owner of the array
 * `result->counts`. Returns 0 or a REPLICA_ code. */
int operation_result(struct replica_operation *operation, const struct state_result *result);
/* Whether all names and addresses that this type of membership change needs are valid. */
bool operation_change_is_valid(enum replica_operation_type type,
                               const struct replica_change *change);

#endif
