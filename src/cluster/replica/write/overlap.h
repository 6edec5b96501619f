/* Tells whether two writes change a key in common, so that their order matters. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_OVERLAP_H
#define TIERKV_CLUSTER_REPLICA_WRITE_OVERLAP_H

#include "cluster/replica/operation.h"

/* Sets write->reach from the write's command. Call it before overlap_exists(). */
void overlap_prepare(struct replica_operation *write);
/* Whether both writes put or delete the same key. If both have many operations, it is enough that
 * their reaches meet. */
bool overlap_exists(const struct replica_operation *one, const struct replica_operation *other);

#endif
