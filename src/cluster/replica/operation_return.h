/* Finishes an operation (a request to the Raft loop) that needs the leader. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_OPERATION_RETURN_H
#define TIERKV_CLUSTER_REPLICA_OPERATION_RETURN_H

#include "cluster/replica/operation.h"

/* Gives an operation back to its requester, with `status`. The operation must be active, that is,
 * in no waiting list. In two cases the return is delayed. If the operation's flag `forward` is set
 * and another node leads, it is first forwarded to that node. A successful write with the flag
 * `everywhere` first waits until the other members have flushed it, or until a timeout. */
void operation_return(struct replica *replica, struct replica_operation *operation, int status);

#endif
