/* Dispatches the messages between members that are not part of Raft (transport.h) to their
 * handlers. Each such message is a "frame", and frames of one kind travel together in a "batch". */
#include "cluster/replica/messages/messages.h"

#include "cluster/replica/health/status_report.h"
#include "cluster/replica/hint_relay.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/members/farewell.h"
#include "cluster/replica/members/priority.h"
#include "cluster/replica/members/releases.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/messages/forward/client.h"
#include "cluster/replica/messages/forward/server.h"
#include "cluster/replica/messages/member_rpc.h"
#include "cluster/replica/repair/repair.h"
#include "cluster/replica/replica_private.h"

#include "cluster/peer/messages.h"

typedef void (*frame_receiver)(struct replica *replica, const struct messages_frame *frame);

/* The handler for each kind of frame. Frames of a kind without a handler are dropped. */
static const frame_receiver receivers[MESSAGES_KINDS] = {
    [MESSAGES_REQUESTS] = forward_server_take,
    [MESSAGES_RESPONSES] = forward_client_receive,
    [MESSAGES_WANTED] = confirm_receive,
    [MESSAGES_CONFIRMED] = confirm_receive,
    [MESSAGES_HINTS_WANTED] = hint_relay_asked,
    [MESSAGES_HINTS] = hint_relay_receive,
    [MESSAGES_RPC_REQUEST] = member_rpc_request_receive,
    [MESSAGES_RPC_REPLY] = member_rpc_reply_receive,
    [MESSAGES_STATUS_REPORT] = status_report_receive,
    [MESSAGES_STATUS_REPLY] = status_report_receive,
    [MESSAGES_CLOCK] = timekeeper_receive,
    [MESSAGES_RELEASE_WANTED] = releases_question_receive,
    [MESSAGES_RELEASE] = releases_answer_receive,
    [MESSAGES_REACH_WANTED] = history_sharing_receive,
    [MESSAGES_REACH] = history_sharing_receive,
    [MESSAGES_PART_WANTED] = history_sharing_receive,
    [MESSAGES_PART] = history_sharing_receive,
    [MESSAGES_VALUE_WANTED] = repair_receive,
    [MESSAGES_VALUE] = repair_receive,
    [MESSAGES_BID] = priority_bid_receive,
    [MESSAGES_FAREWELL] = farewell_receive,
    [MESSAGES_FAREWELL_REPLY] = farewell_reply_receive,
};

static void dispatch_frame(struct replica *replica, const struct messages_frame *frame)
{
    if (receivers[frame->kind] != NULL && replica_loop_ended(&replica->loop) == 0) {
        receivers[frame->kind](replica, frame);
    }
}

bool messages_receive(struct replica *replica, struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    const enum messages_kind kind = messages_kind(message);
    if (kind == MESSAGES_NONE) {
        return false;
    }
    for (unsigned i = 0; i < append->n_entries; i++) {
        const struct messages_frame frame = messages_frame_of(message, i);
        dispatch_frame(replica, &frame);
    }
    message_free(message);
    return true;
}

/* Delivers a batch that this node has addressed to itself. That happens if it becomes the leader
 * while it has requests to forward. */
static void deliver_to_self(struct replica *replica, const struct messages_batch *batch)
{
    for (size_t i = 0; i < batch->n; i++) {
        receivers[batch->kind](
            replica, &(struct messages_frame){.kind = batch->kind,
                                              .from = replica->identity.raft_id,
                                              .run = batch->run,
                                              .number = batch->frames[i].number,
                                              .payload = batch->payload + batch->frames[i].at,
                                              .bytes = batch->frames[i].bytes});
    }
}

void messages_turn(struct replica *replica)
{
    while (forward_client_turn(replica)) {
        deliver_to_self(replica, &replica->client->batch);
    }
    while (forward_server_turn(replica)) {
        deliver_to_self(replica, &replica->server->batch);
    }
    confirm_turn(replica);
    member_rpc_turn(replica);
    farewell_turn(replica);
}
