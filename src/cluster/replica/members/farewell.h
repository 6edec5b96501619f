/* Warns a living member before the leader removes it, so that its clients lose no request.
 *
 * A removed node gets no more entries and no responses, and needs seconds to find out why. It could
 * not tell its clients what became of the writes that it had forwarded. So the leader first sends
 * it a *farewell*:
 *
 * 1. The member is *leaving* from then on. It forwards no new request, but refuses it at once.
 * 2. The member replies when its forwarded requests have ended.
 * 3. The leader removes it after that reply, or after one election timeout.
 *
 * The removal may still fail. So the member serves again if a leader keeps talking to it. Runs on
 * the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_FAREWELL_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_FAREWELL_H

#include "cluster/replica/messages/transport.h"

#include <stdatomic.h>

struct change;
struct replica;

/* The farewell that this node has received. Only farewell.c writes the fields. */
struct farewell {
    _Atomic bool is_leaving; /* Any thread may read it, through replica_is_leaving() */
    uint64_t received_ms;
    raft_id awaited_by; /* The leader that still waits for the reply, or 0 */
};

/* On the leader: sends the farewell to the member `id` at the first call for this change. Returns
 * whether the member may be removed now. */
bool farewell_is_over(struct replica *replica, struct change *change, raft_id id);
void farewell_reply_receive(struct replica *replica, const struct messages_frame *frame);

/* On the member: begins to leave. */
void farewell_receive(struct replica *replica, const struct messages_frame *frame);
/* Sends the reply when it is due, and ends the leaving. Call it in each iteration of the loop. */
void farewell_turn(struct replica *replica);

#endif
