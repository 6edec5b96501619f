/* Serves RangeStream, which sends the response to a Range in chunks. It exists only over gRPC. Runs
 * on the loop's thread. */
#ifndef TIERKV_API_ETCD_RANGE_STREAM_H
#define TIERKV_API_ETCD_RANGE_STREAM_H

#include "api/etcd/methods.h"
#include "api/etcd/rpc.h"

/* The state of the gRPC call. */
struct range_stream {
    struct rpc rpc; /* Must be first, because rpc.c takes grpc_call.own for a struct rpc */
    struct kv_range request;
    uint64_t revision; /* The store's revision when the first chunk was read */
    uint64_t count;    /* The number of keys in the range; known only if the request has a limit */
    uint64_t n_sent;   /* The number of keys in all chunks so far */
};

/* The handlers for the table of methods: etcd_method.begin and .rpc_respond, and grpc_method.sent.
 */
void range_stream_begin(struct kv_call *call, const struct etcd_asked *asked);
void range_stream_respond(struct rpc *rpc);
void range_stream_sent(struct grpc_call *call);

#endif
