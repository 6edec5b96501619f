/* etcd's gRPC services, which plug into the server in src/front/grpc.
 * docs/reference/etcd.md lists the supported methods. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_RPC_H
#define TIERKV_API_ETCD_RPC_H

#include "api/etcd/call.h"
#include "front/grpc/call.h"

extern const struct grpc_api etcd_rpc;

/* ---- The gRPC handlers to which the method table in methods.c refers ---- */

/* The state of a gRPC call that runs through the key-value core (kv/kv.h). */
struct rpc {
    struct runner runner;
    struct grpc_call *call;
    /* True if a streaming method has sent a response. The method produces its next response when
     * the send buffer has room. */
    bool has_answered;
};

void rpc_call_message(struct grpc_call *call, const void *bytes, size_t n);
/* Resumes a call that streams responses, if the connection has room for the next response. */
void rpc_call_sent(struct grpc_call *call);
void rpc_call_closed(struct grpc_call *call);
/* Handles the request of a method that is answered or refused at once, without the key-value core.
 */
void rpc_answer_message(struct grpc_call *call, const void *bytes, size_t n);

/* The paths and handlers of the streaming methods that rpc_streams.c implements. */
#define RPC_WATCH_PATH      "/etcdserverpb.Watch/Watch"
#define RPC_KEEP_ALIVE_PATH "/etcdserverpb.Lease/LeaseKeepAlive"
#define RPC_HEALTH_PATH     "/grpc.health.v1.Health/Watch"
extern const struct grpc_method rpc_watch, rpc_keep_alive, rpc_health;

/* Ends the call with the error. If the error says nothing about the cluster, but only that this node
 * cannot serve the call, the client is sent to another node instead (grpc_reject). */
void rpc_fail(struct grpc_call *call, enum etcd_error error);

#endif
