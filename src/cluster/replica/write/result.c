/* Completes a write. Reports its result to the modules that track quotas, booked keys
 * (precedence.h) and lock waiters, and then to its requester. */
#include "cluster/replica/write/result.h"

#include "cluster/replica/lease/leases.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/locks.h"
#include "cluster/replica/write/pacer.h"
#include "cluster/replica/write/precedence.h"
#include "cluster/replica/write/stage.h"

#include <assert.h>

void write_applied(struct replica *replica, struct replica_operation *write, uint64_t index,
                   const struct state_result *result)
{
    assert(write->state == OPERATION_ACTIVE && index > 0);
    quotas_settle(replica->quotas, write, result->status != 0);
    pacer_settle(replica->pacer, write);
    /* The state machine has postponed the write instead of applying it. Queue it again, behind the
     * pending writes. This way, a series of expensive commands delays other writes by only one
     * entry at a time. */
    if (result->status == STATE_POSTPONED) {
        leases_postponed(replica, write);
        leases_expire_named(replica, write);
        write_requeue(replica, write);
        return;
    }
    write->index = index;
    int status = operation_result(write, result);
    if (write->contender != 0) {
        precedence_result(replica, write, status);
    }
    if (write->wait_ms > 0) {
        status = locks_result(replica, write, status);
    }
    if (status != STAGE_HOLD) {
        operation_return(replica, write, status);
    }
}

void write_failed(struct replica *replica, struct replica_operation *write, int status)
{
    assert(write->state == OPERATION_ACTIVE && status < 0);
    quotas_settle(replica->quotas, write, status != REPLICA_UNKNOWN);
    operation_return(replica, write, status);
}
