/* Sends and answers the farewell that precedes the removal of a member. farewell.h describes the
 * steps. A lost message is not sent again: the removal then only takes an election timeout. */
#include "cluster/replica/members/farewell.h"

#include "base/cluster_version_table.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/messages/forward/client.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/replica_private.h"

/* A member that hears a leader this many election timeouts after the farewell was not removed. */
#define STAYS_TIMEOUTS 2

/* ---- On the leader ---- */

bool farewell_is_over(struct replica *replica, struct change *change, raft_id id)
{
    if (state_cluster_version(replica->state) < CLUSTER_VERSION_OF_FAREWELL ||
        !driver_peer_answers(&replica->driver, id)) {
        return true;
    }
    if (change->farewell_to != id) {
        change->farewell_to = id;
        change->farewell_until_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
        member_request_send(replica, id,
                            (struct member_message){.kind = MESSAGES_FAREWELL, .number = 1});
    }
    return replica_now_ms(replica) >= change->farewell_until_ms;
}

void farewell_reply_receive(struct replica *replica, const struct messages_frame *frame)
{
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        struct change *change = &replica->changes->slots[i];
        if (change->operation != NULL && change->farewell_to == frame->from) {
            change->farewell_until_ms = 0;
        }
    }
}

/* ---- On the member ---- */

void farewell_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct farewell *farewell = replica->farewell;

    if (frame->term < replica->driver.raft.current_term) {
        return; /* The sender has lost its leadership, and removes nobody. */
    }
    farewell->received_ms = replica_now_ms(replica);
    farewell->awaited_by = frame->from;
    atomic_store(&farewell->is_leaving, true);
}

void farewell_turn(struct replica *replica)
{
    struct farewell *farewell = replica->farewell;

    if (!replica_is_leaving(replica)) {
        return;
    }
    if (farewell->awaited_by != 0 && forward_client_is_idle(replica->client)) {
        member_request_send(replica, farewell->awaited_by,
                            (struct member_message){.kind = MESSAGES_FAREWELL_REPLY, .number = 1});
        farewell->awaited_by = 0;
    }
    const uint64_t stays_ms =
        farewell->received_ms + STAYS_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    if (replica->catch_up->last_contact_ms > stays_ms || driver_is_leader(&replica->driver)) {
        atomic_store(&farewell->is_leaving, false);
    }
}

bool replica_is_leaving(const struct replica *replica)
{
    return atomic_load_explicit(&replica->farewell->is_leaving, memory_order_relaxed);
}
