/* The methods of etcd's services, in one table for gRPC (rpc.h) and JSON (etcd.h). Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_METHODS_H
#define TIERKV_API_ETCD_METHODS_H

#include "api/etcd/cluster.h"
#include "api/etcd/schema.h"
#include "front/grpc/call.h"
#include "front/loop/loop.h"

/* What the fields of a response are taken from, unless the call has them. */
union etcd_response {
    struct kv_result result;
    struct etcd_lease_answer lease;
    struct cluster_members members;
};

/* The outcome of a method that needs no call. */
struct etcd_answer {
    int code; /* gRPC's */
    const char *refusal;
    bool has_header;
    bool is_empty_in_json;
    const struct etcd_message *type; /* Of the fields. NULL: there are none */
    struct cluster_state state;      /* The header and the fields */
};

/* A request as it was read. */
struct etcd_asked {
    int verb;                                                                   /* The method's */
    void (*encode)(struct text *text, const struct kv_row *row, bool is_first); /* See kv_list */
    union etcd_request request;
};

struct etcd_method {
    struct grpc_method rpc; /* First. Without a path, gRPC does not have the method */
    size_t path_length;
    const char *route; /* Behind /v3/; a * stands for any rest. NULL: JSON does not have it */
    const struct etcd_message *request, *response; /* NULL: it has no fields */
    int verb;
    bool json_lacks_header; /* In the response to a call, as in etcd */

    /* Either the core works on it. `result` returns the struct of the response; NULL: call->context */
    void (*begin)(struct kv_call *call, const struct etcd_asked *asked);
    const void *(*result)(struct kv_call *call, union etcd_response *room);
    /* Or it is answered at once. `ret_answer` begins as zeros */
    void (*answer)(struct loop *loop, const union etcd_request *request,
                   struct etcd_answer *ret_answer);
    /* Or it is always refused as unimplemented */
    const char *refusal;

    /* Streams */
    const struct grpc_method *rpc_stream; /* In place of `rpc` */
    void (*json_stream)(h2o_req_t *req, struct loop *loop);
    bool json_repeats; /* The body may have several requests, and each gets its response */
};

/* The struct of the response to a call that has succeeded. */
static inline const void *etcd_result_of(const struct etcd_method *method, struct kv_call *call,
                                         union etcd_response *room)
{
    return method->result != NULL ? method->result(call, room) : call->context;
}

/* The most frequent come first. */
extern const struct etcd_method etcd_methods[];
extern const size_t etcd_methods_n;

#endif
