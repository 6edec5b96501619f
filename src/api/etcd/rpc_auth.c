/* etcdserverpb.Auth over gRPC: see rpc_private.h. */
#include "api/etcd/auth.h"
#include "api/etcd/rpc_private.h"

#define METHOD(name, path, code, text) RPC_FIXED("/etcdserverpb.Auth/" name, code, text),

const struct rpc_method rpc_auth_methods[] = {AUTH_CALLS(METHOD)};
const size_t rpc_auth_n = sizeof(rpc_auth_methods) / sizeof(rpc_auth_methods[0]);
