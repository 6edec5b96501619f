/* Bounds the operations in the replica, by their number and by the bytes of their commands. Two rules share the limit:
 *
 * Admission (replica_admit) refuses an operation when the limit is reached. Operations that keep leases, locks and
 * elections alive have a reserve beyond the limit, so a flood of other writes cannot end those.
 *
 * Writes that wait for a lock, a contender or a quota take three quarters of the limit at most. So room stays for the writes
 * that end their wait. Each of these reasons leaves room for the other two, and each single lock or quota for its like. */
#ifndef TIERKV_CLUSTER_REPLICA_LIMIT_H
#define TIERKV_CLUSTER_REPLICA_LIMIT_H

#include "cluster/replica/operation.h"
#include "cluster/replica/options.h"

#include <stdatomic.h>

struct operation_load {
    uint64_t n, bytes;
};

/* Only limit.c writes the counts. */
struct limit {
    struct operation_load max;
    _Atomic uint64_t n,
        bytes; /* Any thread. Of the operations that are admitted and not yet returned */
};

static inline uint64_t operation_bytes(const struct replica_operation *operation)
{
    return operation->type == REPLICA_WRITE ? operation->command_bytes : 0;
}

void limit_open(struct limit *limit, const struct replica_options *options);
/* Any thread. An admitted operation returns. */
void limit_release(struct limit *limit, const struct replica_operation *operation);
/* Sets command_bytes of an admitted, active write whose command has changed. */
void limit_resize(struct limit *limit, struct replica_operation *write, size_t bytes);
/* Whether one more write may wait in that state. `loads`: of each state. `cause`: of the writes that wait for the same lock
 * or quota, which may take half of the limit. */
bool limit_may_hold(const struct limit *limit,
                    const struct operation_load loads[static OPERATION_STATES],
                    enum operation_state state, struct operation_load cause);

#endif
