/* etcd's gRPC services, for src/grpc. docs/compatibility.md says what is there. */
#ifndef TIERKV_API_ETCD_RPC_H
#define TIERKV_API_ETCD_RPC_H

#include "grpc/call.h"

extern const struct grpc_api etcd_rpc;

/* The paths of all methods, from 0 on. NULL: there are no more. */
const char *etcd_rpc_path(size_t number);

#endif
