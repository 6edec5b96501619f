/* etcdserverpb.Lease over gRPC: see rpc_private.h. */
#include "api/etcd/renewals.h"
#include "api/etcd/rpc_private.h"

static void grant_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    int64_t numbers[2]; /* TTL, ID */

    proto_read_numbers(reader, message, numbers, 2);
    etcd_call_lease_grant(call, numbers[0], numbers[1]);
}

static void revoke_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    int64_t id;

    proto_read_numbers(reader, message, &id, 1);
    kv_lease_revoke(call, (uint64_t)id);
}

static void time_to_live_begin(struct kv_call *call, struct proto_reader *reader,
                               struct kv_bytes message)
{
    int64_t numbers[2]; /* ID, keys */

    proto_read_numbers(reader, message, numbers, 2);
    etcd_call_lease_time_to_live(call, numbers[0], numbers[1] != 0);
}

static void leases_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    (void)reader;
    (void)message;
    kv_lease_list(call, true);
}

static void lease_write(struct text *text, const struct kv_call *call)
{
    const struct etcd_lease_answer lease = etcd_lease_of(call, false);

    proto_write_lease(text, &lease);
}

static void time_to_live_write(struct text *text, const struct kv_call *call)
{
    const struct etcd_lease_answer lease = etcd_lease_of(call, true);

    proto_write_lease(text, &lease);
}

static void leases_write(struct text *text, const struct kv_call *call)
{
    proto_write_leases(text, call->leases, call->n_leases);
}

/* ---- LeaseKeepAlive ---- */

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
    proto_write_lease(text, lease);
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
    int64_t id;

    proto_read_numbers(&reader, (struct kv_bytes){bytes, n}, &id, 1);
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    } else {
        renewals_add(renewals_of(call), id);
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

#define KEEP_ALIVE_PATH "/etcdserverpb.Lease/LeaseKeepAlive"

const struct rpc_method rpc_lease_methods[] = {
    {.method = {.path = KEEP_ALIVE_PATH,
                .own_bytes = sizeof(struct keep_alive),
                .message = keep_alive_message,
                .finished = keep_alive_finished,
                .sent = keep_alive_sent,
                .closed = keep_alive_closed},
     .path_length = sizeof(KEEP_ALIVE_PATH) - 1},
    RPC_CALL("/etcdserverpb.Lease/LeaseGrant", grant_begin, lease_write),
    RPC_CALL("/etcdserverpb.Lease/LeaseRevoke", revoke_begin, NULL),
    RPC_CALL("/etcdserverpb.Lease/LeaseTimeToLive", time_to_live_begin, time_to_live_write),
    RPC_CALL("/etcdserverpb.Lease/LeaseLeases", leases_begin, leases_write),
};
const size_t rpc_lease_n = sizeof(rpc_lease_methods) / sizeof(rpc_lease_methods[0]);
