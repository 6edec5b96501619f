/* Gives each operation to the part of the replica that serves its type. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_DISPATCH_H
#define TIERKV_CLUSTER_REPLICA_DISPATCH_H

#include "cluster/raft/driver/driver.h"
#include "cluster/replica/operation.h"

/* Takes an admitted operation. */
void dispatch_take(struct replica *replica, struct replica_operation *operation);
/* The same for a REPLICA_READ_INDEX, which that node may have passed on. */
void dispatch_read(struct replica *replica, struct replica_operation *operation,
                   struct driver_witness witness);

#endif
