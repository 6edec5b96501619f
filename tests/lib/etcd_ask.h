/* One request of etcd's API, by JSON or by gRPC, so that one test runs on both.
 *
 * Bodies are those of gateway.h, in which each member also has its number in the protocol buffers:
 * {'key#1': <a>, 'lease#3': 7}. Values of enums are numbers. */
#ifndef TIERKV_TESTS_ETCD_ASK_H
#define TIERKV_TESTS_ETCD_ASK_H

#include "lib/grpc.h"
#include "lib/protobuf.h"

#define RPC "/etcdserverpb."

struct etcd_reply {
    int code;    /* gRPC's */
    long status; /* Of HTTP */
    char error[512];
    /* The JSON, or the first message. Ends with a NUL */
    char bytes[4096];
    size_t n;
};

/* A path that begins with /v3/ is asked by JSON, and so are /version and /health. `token` may be NULL. Of a
 * stream of gRPC it takes the first answer. */
struct etcd_reply etcd_ask(const char *address, const char *token, const char *path,
                           const char *body);

/* The body for the gateway. The caller frees it. */
char *etcd_ask_json(const char *body);
struct protobuf etcd_ask_protobuf(const char *body);
/* Begins a call of gRPC and sends the body. */
struct grpc_client_call *etcd_ask_begin(struct grpc_client *client, const char *token,
                                        const char *path, const char *body, bool last);

#endif
