/* Passes each operation (a request to the replica, operation.h) to the part of the replica that
 * serves its type. Requests for a read index go straight to the Raft driver. */
#include "cluster/replica/dispatch.h"

#include "cluster/replica/health/agreement.h"
#include "cluster/replica/history/memory.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/messages/member_rpc.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/write.h"

static void read_done(void *owner, int status, raft_index index)
{
    struct replica_operation *operation = owner;
    struct replica *replica = operation->replica_;
    operation->index = index;
    if (status == RAFT_SHUTDOWN) {
        status = REPLICA_SHUTDOWN;
    } else if (status != 0 || !agreement_holds(replica->agreement)) {
        operation->index = 0;
        status = replica_not_leader_status(replica);
    }
    operation_return(replica, operation, status);
}

static void read_take(struct replica *replica, struct replica_operation *operation,
                      struct driver_witness witness)
{
    operation->replica_ = replica;
    int rv = driver_read_witnessed(&replica->driver, witness, read_done, operation);
    if (rv != 0) {
        operation_return(replica, operation,
                         rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : replica_not_leader_status(replica));
    }
}

void dispatch_take_from(struct replica *replica, struct replica_operation *operation,
                        struct driver_witness from)
{
    queue_activate(operation);
    if (replica_loop_ended(&replica->loop) != 0) {
        queue_return(replica, operation, replica_loop_ended(&replica->loop));
        return;
    }
    switch (operation->type) {
    case REPLICA_WRITE:
        if (driver_is_leader(&replica->driver) && !agreement_holds(replica->agreement)) {
            operation_return(replica, operation, REPLICA_NO_LEADER);
        } else {
            write_take(replica, operation);
        }
        break;
    case REPLICA_READ_INDEX:
        read_take(replica, operation, from);
        break;
    case REPLICA_CHANGES:
        history_memory_take(replica, operation);
        break;
    case REPLICA_HISTORY:
    case REPLICA_HISTORY_COPY:
        history_operation_take(replica, operation);
        break;
    case REPLICA_LEASE_RENEW:
    case REPLICA_LEASE_GET:
        leases_take(replica, operation);
        break;
    case REPLICA_ASK:
        member_rpc_ask(replica, operation);
        break;
    case REPLICA_ANSWER:
        queue_return(replica, operation, 0);
        break;
    case REPLICA_JOIN:
    case REPLICA_REMOVE:
    case REPLICA_REPLACE:
    case REPLICA_TRANSFER:
    case REPLICA_PROMOTE:
    case REPLICA_DEMOTE:
        change_take(replica, operation);
        break;
    }
}
