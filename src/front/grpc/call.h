/* Calls of gRPC, as their endpoints see them: messages in, messages out, then a status. Knows no endpoint.
 * All functions run on the loop's thread.
 *
 * A call ends in one of two ways. The endpoint calls grpc_end(), and what it has sent before reaches the
 * client first. Or the client or the connection is gone, the call's time is over, or the server stops. In all
 * cases `closed` comes last, never inside another function of this file. Until then the endpoint may call all of
 * them; what it sends after the end is dropped. */
#ifndef TIERKV_FRONT_GRPC_CALL_H
#define TIERKV_FRONT_GRPC_CALL_H

#include "core/watch/audience.h"
#include "front/loop/caller.h"
#include "runtime/blob.h"
#include "security/login_term.h"

/* The codes that this server uses. */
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

/* Part of a stream. */
struct grpc_call {
    const struct grpc_method *method;
    struct loop *loop;
    void *own; /* The endpoint's, of method->own_bytes: zeros at first */
    /* The client wants an error if this node knows no leader: etcd's field hasleader */
    bool needs_leader;
    /* By the field `token`, else by `authorization`, else by the certificate of the connection */
    struct caller caller;
    /* Of a call that is not unary: the caller's. Endless if it has none */
    struct login_term login;
    size_t message_bytes_max; /* Also after decompression. `admit` may lower it */
    /* Of a call that is not unary: the field tierkv-client, else user-agent */
    char client[AUDIENCE_CLIENT_ROOM];
};

struct grpc_method {
    const char *path; /* "/package.Service/Method" */
    size_t own_bytes;
    /* It has one message, which comes when the client has sent everything, and stays valid until `closed`.
     * Else messages come one by one, each valid during the call of `message`. */
    bool unary;
    void (*message)(struct grpc_call *call, const void *bytes, size_t n);
    /* The client sends no more messages. NULL: the call then ends with status 0. Not for unary calls */
    void (*finished)(struct grpc_call *call);
    /* grpc_has_room() has said no, and may now say yes. NULL if the endpoint never asks */
    void (*sent)(struct grpc_call *call);
    /* May be NULL */
    void (*closed)(struct grpc_call *call);
};

/* Where the endpoints register. */
struct grpc_api {
    /* NULL: there is no such method. */
    const struct grpc_method *(*find)(const char *path, size_t length);
    /* Ends the call unless its caller may use the method. It comes before all functions of the method but
     * `closed`. It comes again before a unary message if the rights have changed since. NULL: anybody may */
    void (*admit)(struct grpc_call *call);
};

/* Append the message to the text between these two calls. A text that has failed (out of memory) ends the
 * call. */
struct text *grpc_message_begin(struct grpc_call *call);
/* Puts the blob at the present end of the text, without a copy. The call keeps a reference until the bytes have
 * left. */
void grpc_message_add_blob(struct grpc_call *call, struct blob *blob);
void grpc_message_end(struct grpc_call *call);
/* Whether the client has taken enough of what was sent before. If not, the endpoint of a stream sends nothing
 * more, and goes on in `sent`. */
bool grpc_has_room(struct grpc_call *call);
/* The connection outlives the call. */
const struct connection *grpc_connection(struct grpc_call *call);
/* The code is gRPC's; 0: all went well. The text is copied; NULL: none. */
void grpc_end(struct grpc_call *call, int code, const char *text);

#endif
