/* Serves, on the leader, the requests that other nodes forward (client.c).
 *
 * Each request becomes an operation of this node, under the same limits as those of its clients.
 * Its result goes back with the log index. The asking node is also told at once that this index is
 * committed, so that it need not wait for the next heartbeat.
 *
 * If memory runs out, a request or a response is dropped, and the other node asks again.
 */
#include "cluster/replica/messages/forward/server.h"

#include "base/container.h"
#include "cluster/replica/dispatch.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/messages/forward/codec.h"

#include <stdlib.h>

struct response {
    /* Must be first: replica_operation_free frees the whole struct. */
    struct replica_operation operation;
    struct response *next;
    struct messages_envelope reply;
};

void forward_server_open(struct replica *replica)
{
    replica->server->done_end = &replica->server->done;
}

static void done_append(struct replica *replica, struct response *response)
{
    response->next = NULL;
    *replica->server->done_end = response;
    replica->server->done_end = &response->next;
}

static struct response *done_remove(struct replica *replica)
{
    struct response *response = replica->server->done;
    replica->server->done = response->next;
    if (replica->server->done == NULL) {
        replica->server->done_end = &replica->server->done;
    }
    return response;
}

void forward_server_close(struct replica *replica)
{
    while (replica->server->done != NULL) {
        replica_operation_free(&done_remove(replica)->operation);
    }
    messages_batch_free(&replica->server->batch);
}

static void operation_returned(struct replica *replica, struct replica_operation *operation)
{
    if (operation->type == REPLICA_READ_INDEX) {
        operation->present = status_report_read_fingerprint(replica, operation->index);
    }
    done_append(replica, container_of(operation, struct response, operation));
}

void forward_server_take(struct replica *replica, const struct messages_frame *frame)
{
    struct response *response = calloc(1, sizeof(*response));
    if (response == NULL) {
        return;
    }
    response->reply = messages_reply(frame, MESSAGES_RESPONSES);
    struct replica_operation *operation = &response->operation;
    operation->returned = operation_returned;
    if (!forward_request_decode(frame->payload, frame->bytes, operation)) {
        replica_operation_free(operation);
        return;
    }
    if (confirm_is_outdated(replica, operation)) {
        operation->status = REPLICA_BUSY;
    } else {
        operation->status = replica_admit(replica, operation);
    }
    if (operation->status != 0) {
        done_append(replica, response);
        return;
    }
    if (operation->type == REPLICA_WRITE) {
        driver_prefer(&replica->driver, frame->from);
        replica_pack(replica, operation);
    }
    dispatch_take_from(replica, operation, (struct driver_witness){frame->from, frame->term});
}

bool forward_server_turn(struct replica *replica)
{
    struct forward_server *server = replica->server;
    while (server->done != NULL) {
        raft_id from = server->done->reply.to;
        uint64_t run = server->done->reply.run;
        raft_index index = 0;
        bool client_waits = false;
        messages_batch_begin(&server->batch, MESSAGES_RESPONSES, run);
        while (server->done != NULL && server->done->reply.to == from &&
               server->done->reply.run == run && !messages_batch_is_full(&server->batch)) {
            struct response *response = done_remove(replica);
            forward_response_encode(&server->batch, response->reply.number, &response->operation);
            index = response->operation.index > index ? response->operation.index : index;
            client_waits = client_waits || !catch_up_is_probe(&response->operation);
            replica_operation_free(&response->operation);
        }
        if (from == replica->identity.raft_id) {
            return true;
        }
        if (server->batch.n > 0) {
            messages_batch_send(&server->batch, &replica->driver, from);
        }
        if (client_waits) {
            driver_hurry(&replica->driver, from, index);
        }
    }
    return false;
}
