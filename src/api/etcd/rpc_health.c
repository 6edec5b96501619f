/* grpc.health.v1.Health: see rpc_private.h. A node serves while it knows a leader. */
#include "api/etcd/rpc_private.h"

enum { SERVING = 1, NOT_SERVING = 2 };

#define CODE_NOT_FOUND 5

static void check_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct kv_bytes message = {bytes, n};
    struct proto_reader reader = {0};
    struct proto_field field;
    bool names_service = false;

    while (proto_read_field(&reader, &message, "b", &field)) {
        names_service = names_service || (field.tag == PROTO_BYTES(1) && field.bytes.n > 0);
    }
    proto_read_end(&reader, message);
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
        return;
    }
    if (names_service) {
        grpc_end(call, CODE_NOT_FOUND,
                 "unknown service"); /* As etcd: it tells the whole server's */
        return;
    }
    loop_view_renew(call->loop);
    proto_put_number(grpc_message_begin(call), 1,
                     call->loop->view.leader_len > 0 ? SERVING : NOT_SERVING);
    grpc_message_end(call);
    grpc_end(call, 0, NULL);
}

const struct rpc_method rpc_health_methods[] = {
    RPC_ANSWER("/grpc.health.v1.Health/Check", check_message),
};
const size_t rpc_health_n = sizeof(rpc_health_methods) / sizeof(rpc_health_methods[0]);
