/* The stream LeaseKeepAlive over gRPC: see renewals.h. */
#include "api/etcd/proto_read.h"
#include "api/etcd/proto_write.h"
#include "api/etcd/renewals.h"
#include "api/etcd/rpc.h"

struct keep_alive {
    struct renewals renewals; /* First */
    struct grpc_call *call;   /* NULL: the renewals are not open */
};

static bool renewal_has_room(struct renewals *renewals)
{
    return grpc_has_room(((struct keep_alive *)renewals)->call);
}

static void renewal_send(struct renewals *renewals, const struct etcd_header *header,
                         const struct etcd_lease_answer *lease)
{
    struct grpc_call *call = ((struct keep_alive *)renewals)->call;
    struct text *text = grpc_message_begin(call);

    proto_write_header(text, header);
    proto_write(text, &etcd_lease_response, lease);
    grpc_message_end(call);
}

static void renewals_end(struct renewals *renewals, enum etcd_error error)
{
    struct grpc_call *call = ((struct keep_alive *)renewals)->call;

    if (error == ETCD_OK) {
        grpc_end(call, GRPC_OK, NULL);
    } else {
        rpc_fail(call, error);
    }
}

static struct renewals *renewals_of(struct grpc_call *call)
{
    static const struct renewals_form form = {renewal_has_room, renewal_send, renewals_end};
    struct keep_alive *own = call->own;

    if (own->call == NULL) {
        own->call = call;
        renewals_open(&own->renewals, call->loop, &call->caller, &form);
    }
    return &own->renewals;
}

static void keep_alive_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct proto_reader reader = {0};
    struct etcd_numbers request;

    proto_read(&reader, &etcd_id_request, (struct kv_bytes){bytes, n}, &request);
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    } else {
        renewals_add(renewals_of(call), request.id);
    }
}

static void keep_alive_finished(struct grpc_call *call)
{
    renewals_finish(renewals_of(call));
}

static void keep_alive_sent(struct grpc_call *call)
{
    renewals_go_on(renewals_of(call));
}

static void keep_alive_closed(struct grpc_call *call)
{
    renewals_close(renewals_of(call));
}

const struct grpc_method rpc_keep_alive = {.path = RPC_KEEP_ALIVE_PATH,
                                           .own_bytes = sizeof(struct keep_alive),
                                           .message = keep_alive_message,
                                           .finished = keep_alive_finished,
                                           .sent = keep_alive_sent,
                                           .closed = keep_alive_closed};
