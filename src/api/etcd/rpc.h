/* etcd's gRPC services, for src/front/grpc. docs/reference/compatibility.md says what is there.
 * Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_RPC_H
#define TIERKV_API_ETCD_RPC_H

#include "api/etcd/call.h"
#include "front/grpc/call.h"

extern const struct grpc_api etcd_rpc;

/* The paths of all methods, from 0 on. NULL: there are no more. */
const char *etcd_rpc_path(size_t number);

/* ---- For the table in methods.c ---- */

/* Of a method that the core works on. */
struct rpc {
    struct runner runner; /* First */
    struct grpc_call *call;
    bool has_answered; /* Of a stream: the call goes on when there is room */
};

void rpc_call_message(struct grpc_call *call, const void *bytes, size_t n);
/* For a stream of answers: the call goes on once there is room for the next. */
void rpc_call_sent(struct grpc_call *call);
void rpc_call_closed(struct grpc_call *call);
/* Of a method that is answered or refused at once. */
void rpc_answer_message(struct grpc_call *call, const void *bytes, size_t n);

/* The streams in rpc_streams.c. */
#define RPC_WATCH_PATH      "/etcdserverpb.Watch/Watch"
#define RPC_KEEP_ALIVE_PATH "/etcdserverpb.Lease/LeaseKeepAlive"
#define RPC_HEALTH_PATH     "/grpc.health.v1.Health/Watch"
extern const struct grpc_method rpc_watch, rpc_keep_alive, rpc_health;

void rpc_fail(struct grpc_call *call, enum etcd_error error);

#endif
