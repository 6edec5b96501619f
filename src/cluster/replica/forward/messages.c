/* See messages.h. */
#include "cluster/replica/forward/messages.h"

#include "cluster/replica/replica_private.h"

#include "cluster/peer/messages.h"

static void frame_open(struct replica *replica, enum forward_kind kind, struct driver_witness from,
                       uint64_t run, uint64_t number, const unsigned char *frame, size_t bytes)
{
    if (kind == FORWARD_REQUESTS) {
        forward_server_take(replica, from, run, number, frame, bytes);
    } else if (kind == FORWARD_HINTS_WANTED) {
        hint_relay_asked(replica, from.id, run, number);
    } else if (kind == FORWARD_CLOCK) {
        timekeeper_receive(replica, from, run, number, frame, bytes);
    } else if (kind == FORWARD_HINTS) {
        hint_relay_receive(replica, from.id, number, frame, bytes);
    } else if (kind == FORWARD_PULSE || kind == FORWARD_ECHO) {
        pulse_receive(replica, kind, from.id, run, number, frame, bytes);
    } else if (kind >= FORWARD_REACH_WANTED && kind <= FORWARD_PART) {
        history_sharing_receive(replica, kind, from.id, run, number, frame, bytes);
    } else if (kind == FORWARD_VALUE_WANTED || kind == FORWARD_VALUE) {
        repair_receive(replica->repair, kind, from.id, run, number, frame, bytes);
    } else if (kind != FORWARD_RESPONSES) {
        confirm_receive(replica, kind, from.id, number);
    } else if (run == replica->run) {
        forward_client_receive(replica, number, frame, bytes);
    }
}

bool forward_deliver(struct replica *replica, struct forward_batch *batch, raft_id to)
{
    if (to != replica->identity.raft_id) {
        return forward_batch_send(batch, &replica->driver, to);
    }
    for (size_t i = 0; i < batch->n; i++) {
        frame_open(replica, batch->kind, (struct driver_witness){.id = to}, batch->run,
                   batch->frames[i].number, batch->payload + batch->frames[i].at,
                   batch->frames[i].bytes);
    }
    batch->n = batch->bytes = 0;
    return true;
}

bool forward_receive(struct replica *replica, struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    enum forward_kind kind = forward_kind(message);
    if (kind == FORWARD_RELEASE_WANTED || kind == FORWARD_RELEASE ||
        forward_is_rejection(message, FORWARD_RELEASE_WANTED)) {
        releases_receive(replica, message);
        message_free(message);
        return true;
    }
    if (kind == FORWARD_NONE) {
        return false;
    }
    if ((kind == FORWARD_LETTER || kind == FORWARD_REPLY) &&
        replica_loop_ended(&replica->loop) == 0) {
        mail_receive(replica, message);
        message_free(message);
        return true;
    }
    const struct driver_witness from = {.id = message->server_id, .term = append->leader_commit};
    for (unsigned i = 0; i < append->n_entries && replica_loop_ended(&replica->loop) == 0; i++) {
        frame_open(replica, kind, from, append->prev_log_term, append->entries[i].term,
                   append->entries[i].buf.base, append->entries[i].buf.len);
    }
    message_free(message);
    return true;
}

void forward_turn(struct replica *replica)
{
    forward_client_turn(replica);
    forward_server_turn(replica);
    confirm_turn(replica);
    mail_turn(replica);
}
