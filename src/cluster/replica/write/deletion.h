/* Tells how many keys a write will delete, before it is proposed. A range or a lease takes a few
 * bytes in its command, however many keys it has. Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_DELETION_H
#define TIERKV_CLUSTER_REPLICA_WRITE_DELETION_H

#include "cluster/replica/operation.h"

/* The keys of a write's ranges and leases are counted up to this number. */
#define DELETION_FEW_KEYS 2048
/* The count of a write whose ranges and leases have more keys, or could not be read. */
#define DELETION_MANY_KEYS UINT32_MAX

/* Whether the write deletes a range, ends a lease, or names more than DELETION_FEW_KEYS keys to
 * delete. Reads only the command. */
bool deletion_may_be_large(const struct replica_operation *write);
/* Counts the keys that the write would delete now. Returns false while the SSD reads the index for
 * that; call it again when the engine wakes the loop. */
bool deletion_count(struct replica *replica, const struct replica_operation *write,
                    uint32_t *ret_keys);
/* Brings the index of the write's ranges and leases into memory. Otherwise the SSD would read it
 * once the write is committed, and all later entries would wait for that. Returns false as
 * deletion_count does. */
bool deletion_preload(struct replica *replica, const struct replica_operation *write);

#endif
