/* The interface between the gRPC server and its endpoints (the handlers of methods). An endpoint
 * receives messages, sends messages, and ends the call with a status. All functions run on the
 * event loop's thread.
 *
 * A call ends in one of two ways:
 *
 * - The endpoint calls grpc_end(). The messages that it has sent reach the client before the
 *   status.
 * - The client cancels, the connection closes, the deadline passes, or the server stops.
 *
 * In both cases `closed` is the last callback, and it never runs inside another function of this
 * file. Until then the endpoint may call all these functions. Messages that it sends after the end
 * are dropped.
 */
#ifndef TIERKV_FRONT_GRPC_CALL_H
#define TIERKV_FRONT_GRPC_CALL_H

#include "core/watch/watcher_registry.h"
#include "front/loop/caller.h"
#include "runtime/blob.h"
#include "security/login_term.h"

/* The gRPC status codes that this server uses. */
enum grpc_code {
    GRPC_OK = 0,
    GRPC_CANCELLED = 1,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
};

struct grpc_method;

/* One gRPC call. The struct is embedded in the call's HTTP/2 stream. */
struct grpc_call {
    const struct grpc_method *method;
    struct loop *loop;
    void *own; /* The endpoint's private state: method->own_bytes bytes, initially zero */
    /* The client wants an error if this node knows no leader (etcd's header `hasleader`). */
    bool needs_leader;
    /* Who calls. Identified by the header `token`, else by the header `authorization`, else by the
     * connection's client certificate. */
    struct caller caller;
    /* Streaming calls only: how long the token that the caller got by logging in is valid.
     * Unlimited if the caller sent no such token. */
    struct login_term login;
    /* Size limit of a request message, both before and after decompression. The callback
     * grpc_api.admit may lower it. */
    size_t message_bytes_max;
    /* Streaming calls only: the client's name, from the header tierkv-client or else user-agent. */
    char client[WATCHER_REGISTRY_CLIENT_BUFFER_BYTES];
};

struct grpc_method {
    const char *path; /* "/package.Service/Method" */
    size_t own_bytes;
    /* A unary call has one request message. It is delivered when the client has finished sending,
     * and stays valid until `closed`. In a streaming call, messages are delivered one by one, and
     * each is valid only during the callback `message`. */
    bool unary;
    void (*message)(struct grpc_call *call, const void *bytes, size_t n);
    /* Called when the client of a streaming call has finished sending. If NULL, the call then ends
     * with status 0. */
    void (*finished)(struct grpc_call *call);
    /* Called when there may be room to send again, after grpc_has_room() has returned false. May be
     * NULL if the endpoint never calls that function. */
    void (*sent)(struct grpc_call *call);
    /* Called last, when the call has ended. May be NULL. */
    void (*closed)(struct grpc_call *call);
};

/* The callbacks through which an API offers its methods to the gRPC server. */
struct grpc_api {
    /* Returns the method with this path, or NULL if there is none. */
    const struct grpc_method *(*find)(const char *path, size_t length);
    /* Checks that the caller may use the method, and ends the call if not. Runs before all
     * callbacks of the method except `closed`. Runs again before a unary message is delivered, if
     * users or roles have changed meanwhile. If NULL, all callers are allowed. */
    void (*admit)(struct grpc_call *call);
};

/* Begins a response message. Append its bytes to the returned buffer, then call grpc_message_end().
 * If the buffer runs out of memory, the call ends. */
struct text *grpc_message_begin(struct grpc_call *call);
/* Appends the blob to the current message without copying it. The call holds a reference to the
 * blob until its bytes are sent. */
void grpc_message_add_blob(struct grpc_call *call, struct blob *blob);
void grpc_message_end(struct grpc_call *call);
/* Whether the client has received enough of the earlier messages that more may be sent. If not, a
 * streaming endpoint must pause, and continue in its callback `sent`. */
bool grpc_has_room(struct grpc_call *call);
/* Returns the call's connection, which outlives the call. */
const struct loop_connection *grpc_connection(struct grpc_call *call);
/* Ends the call with a gRPC status code, where 0 means success. `text` is the status message, or
 * NULL. It is copied. */
void grpc_end(struct grpc_call *call, int code, const char *text);
/* Ends the call so that etcd's Go client repeats it on another node, even if it is a write. So the
 * call must have changed nothing, or be safe to repeat. An unfit node (unfit.h) also begins to
 * close the connection. */
void grpc_reject(struct grpc_call *call);

#endif
