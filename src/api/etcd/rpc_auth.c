/* etcdserverpb.Auth over gRPC: see rpc_private.h and auth.h. */
#include "api/etcd/auth.h"
#include "api/etcd/rpc_private.h"

/* The methods stand in the order of the verbs. */
static void request_begin(struct kv_call *call, struct proto_reader *reader,
                          struct kv_bytes message)
{
    const struct rpc *rpc = H2O_STRUCT_FROM_MEMBER(struct rpc, runner.call, call);
    struct etcd_auth *auth = rpc_room(reader, sizeof(*auth));

    if (auth != NULL) {
        auth->verb =
            (enum etcd_auth_verb)((const struct rpc_method *)rpc->call->method - rpc_auth_methods);
        proto_read_auth(reader, message, auth);
        etcd_call_auth(call, auth);
    }
}

static void answer_write(struct text *text, const struct kv_call *call)
{
    proto_write_auth(text, auth_of(call));
}

#define METHOD(verb, method, path, rights)                                                         \
    [verb] = RPC_CALL("/etcdserverpb.Auth/" method, request_begin, answer_write),

const struct rpc_method rpc_auth_methods[] = {AUTH_CALLS(METHOD)};
const size_t rpc_auth_n = sizeof(rpc_auth_methods) / sizeof(rpc_auth_methods[0]);
