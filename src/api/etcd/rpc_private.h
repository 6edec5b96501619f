/* What the files of etcd's gRPC services share: the tables of methods, and the way of a call with one request
 * and one answer. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_RPC_PRIVATE_H
#define TIERKV_API_ETCD_RPC_PRIVATE_H

#include "api/etcd/call.h"
#include "api/etcd/proto_read.h"
#include "api/etcd/proto_write.h"
#include "grpc/call.h"

/* A method that the core works on. */
struct rpc_type {
    /* Reads the request, and begins the call. */
    void (*begin)(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message);
    /* Adds the fields that follow the header and the keys of a range. NULL: there are none */
    void (*write)(struct text *text, const struct kv_call *call);
};

struct rpc_method {
    struct grpc_method method; /* First */
    size_t path_length;
    struct rpc_type type;
    int code; /* Of a refusal that is always the same */
    const char *text;
};

/* In place of `message`: the core works on the call. */
#define RPC_CALL(path_, begin_, write_)                                                            \
    {                                                                                              \
        .method = {.path = (path_),                                                                \
                   .own_bytes = RPC_OWN_BYTES,                                                     \
                   .unary = true,                                                                  \
                   .message = rpc_message,                                                         \
                   .closed = rpc_closed},                                                          \
        .path_length = sizeof(path_) - 1, .type = {                                                \
            (begin_),                                                                              \
            (write_)                                                                               \
        }                                                                                          \
    }
/* `message` answers at once. */
#define RPC_ANSWER(path_, message_)                                                                \
    {                                                                                              \
        .method = {.path = (path_), .unary = true, .message = (message_)},                         \
        .path_length = sizeof(path_) - 1                                                           \
    }

/* It is always refused. */
#define RPC_FIXED(path_, code_, text_)                                                             \
    {                                                                                              \
        .method = {.path = (path_), .unary = true, .message = rpc_fixed},                          \
        .path_length = sizeof(path_) - 1, .code = (code_), .text = (text_)                         \
    }

struct rpc {
    struct runner runner; /* First */
    struct grpc_call *call;
    const struct rpc_type *type;
    bool has_answered; /* Of a stream: the call goes on when there is room */
};
#define RPC_OWN_BYTES sizeof(struct rpc)

void rpc_message(struct grpc_call *call, const void *bytes, size_t n);
/* For a stream of answers: the call goes on once there is room for the next. */
void rpc_sent(struct grpc_call *call);
void rpc_closed(struct grpc_call *call);
void rpc_fixed(struct grpc_call *call, const void *bytes, size_t n);
void rpc_fail(struct grpc_call *call, enum etcd_error error);
/* A zeroed struct that lasts as long as the call. NULL: out of memory, which is then noted. */
void *rpc_room(struct proto_reader *reader, size_t size);

/* One table for each group. */
extern const struct rpc_method rpc_kv_methods[], rpc_lease_methods[], rpc_cluster_methods[],
    rpc_maintenance_methods[], rpc_election_methods[], rpc_auth_methods[], rpc_health_methods[],
    rpc_watch_methods[];
extern const size_t rpc_kv_n, rpc_lease_n, rpc_cluster_n, rpc_maintenance_n, rpc_election_n,
    rpc_auth_n, rpc_health_n, rpc_watch_n;

#endif
