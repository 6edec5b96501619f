/* The methods of etcd's services, in one table for gRPC (rpc.h) and JSON (etcd.h). Runs on the
 * loop's thread.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core. A row is a key with
 * its value and metadata.
 */
#ifndef TIERKV_API_ETCD_METHODS_H
#define TIERKV_API_ETCD_METHODS_H

#include "api/etcd/cluster.h"
#include "api/etcd/schema.h"
#include "front/grpc/call.h"
#include "front/loop/loop.h"

struct rpc;

/* Storage for a response whose fields cannot be encoded directly from the call. */
union etcd_response {
    struct kv_result result;
    struct etcd_lease_answer lease;
    struct cluster_members members;
};

/* The response of a method that is answered at once, without a call of the core. */
struct etcd_answer {
    int code; /* The gRPC status code */
    const char *refusal;
    bool has_header;
    bool is_empty_in_json;
    const struct etcd_message *type; /* Describes the response's fields; NULL: it has none */
    /* The node's status, from which the response's header and fields are encoded. */
    struct cluster_state state;
};

/* A decoded request, as passed to etcd_method.begin. */
struct etcd_asked {
    /* Selects the operation, such as KV_PUT, if several methods share one `begin` function. Copied
     * from etcd_method.verb. */
    int verb;
    /* Encodes one row of a Range response in the client's protocol, JSON or protobuf. */
    void (*encode)(struct text *text, const struct kv_row *row, bool is_first);
    union etcd_request request;
};

struct etcd_method {
    /* The method's gRPC path and handlers. The path is NULL if the method is not served over gRPC. */
    struct grpc_method rpc;
    size_t path_length;
    /* The JSON gateway's path after /v3/, where a trailing * is a wildcard. NULL if the method is
     * not served as JSON. */
    const char *route;
    const struct etcd_message *request, *response; /* NULL: the message has no fields */
    int verb;
    bool json_lacks_header; /* The JSON response has no "header", as in etcd */

    /* For a method that runs as a call of the core: `begin` prepares the call, and `result` returns
     * the struct of its response. If `result` is NULL, that struct is call->context. */
    void (*begin)(struct kv_call *call, const struct etcd_asked *asked);
    const void *(*result)(struct kv_call *call, union etcd_response *buffer);
    /* For a method that responds at once: fills in *ret_answer, which the caller has zeroed. */
    void (*answer)(struct loop *loop, const union etcd_request *request,
                   struct etcd_answer *ret_answer);
    /* For an unsupported method: the message of its UNIMPLEMENTED error. */
    const char *refusal;

    /* The remaining fields are for streaming methods. */
    const struct grpc_method *rpc_stream; /* If set, its handlers replace those of `rpc` */
    /* If set, sends the result of a successful call over gRPC, in place of `result`. */
    void (*rpc_respond)(struct rpc *rpc);
    void (*json_stream)(h2o_req_t *req, struct loop *loop);
    bool json_repeats; /* The body may have several requests, and each gets its response */
};

/* Returns the struct from which the response to a successful call is encoded. */
static inline const void *etcd_result_of(const struct etcd_method *method, struct kv_call *call,
                                         union etcd_response *buffer)
{
    if (method->result == NULL) {
        return call->context;
    }
    return method->result(call, buffer);
}

/* All methods. The table is searched in order, so the most frequent ones come first. */
extern const struct etcd_method etcd_methods[];
extern const size_t etcd_methods_n;

#endif
