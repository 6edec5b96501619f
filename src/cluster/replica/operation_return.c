/* Finishes an operation that needs the leader: forwards it, lets it wait for all members, or
 * returns it to its requester. */
#include "cluster/replica/operation_return.h"

#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/messages/forward/client.h"
#include "cluster/replica/messages/forward/codec.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/pacer.h"

void operation_return(struct replica *replica, struct replica_operation *operation, int status)
{
    pacer_settle(replica->pacer, operation);
    const bool is_leaving = replica_is_leaving(replica);
    if (is_leaving && status == REPLICA_NOT_LEADER && operation->forward &&
        forward_is_possible(operation->type)) {
        status = REPLICA_NO_LEADER;
    }
    /* Do not wait for a leader on a node that is removed. It finds none unless it is added again.
     */
    const bool is_lost =
        status == REPLICA_NO_LEADER && (is_leaving || atomic_load(&replica->status.removed));
    if (operation->forward && !is_lost && forward_client_take(replica, operation, status)) {
        return;
    }
    if (status == 0 && operation->type == REPLICA_WRITE && operation->everywhere &&
        !operation->is_dry) {
        confirm_take(replica, operation);
    } else {
        queue_return(replica, operation, status);
    }
}
