/* A session is one HTTP/2 connection with its gRPC calls. This module reads, writes and closes
 * sessions. Runs on the event loop's thread. An "endpoint" is the handler of a gRPC method.
 *
 * A session must not send or be closed while a callback of libnghttp2 is running. So endpoints and
 * callbacks only record pending work in the session's flags and lists. grpc_session_serve() does
 * that work, once in each iteration of the loop.
 */
#ifndef TIERKV_FRONT_GRPC_SESSION_H
#define TIERKV_FRONT_GRPC_SESSION_H

#include "front/grpc/call.h"
#include "front/grpc/deadlines.h"
#include "front/grpc/front.h"

#include <nghttp2/nghttp2.h>

/* Frames are collected up to this size for one write to the socket. */
#define SESSION_OUTPUT_BYTES 65536
/* The largest frame that libnghttp2 produces, including the frame header. */
#define SESSION_FRAME_BYTES_MAX (16384 + 9)

#define SESSION_SPARE_CLASSES 9

struct grpc_stream;

/* The gRPC state of one event loop. */
struct grpc_front {
    struct loop *loop;
    grpc_adopt *adopt;
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *options;
    h2o_linklist_t awake; /* Sessions that have pending work */
    struct deadlines deadlines;
    /* Free lists of streams for reuse, one for each size class of the endpoint's private state. */
    struct grpc_stream *spares[SESSION_SPARE_CLASSES];
    size_t spares_bytes;
    /* Scratch buffer for messages that endpoints write after their call has ended. They are
     * discarded. */
    struct text dropped;
    size_t message_bytes_max;
    bool stopping;
    struct { /* The write buffer. All sessions share it, one at a time */
        size_t n;
        bool full;
        uint8_t bytes[SESSION_OUTPUT_BYTES + 2 * SESSION_FRAME_BYTES_MAX];
    } output;
};

/* The values of a request's headers, collected while the headers are read. */
struct session_request_head {
    const struct grpc_method *method;
    bool is_post, is_grpc, compresses, needs_leader;
    bool has_timeout, timeout_is_wrong;
    uint64_t timeout_ms;
    /* The request's path and its grpc-encoding, for an error message; each may be truncated. `path`
     * is set only for an unknown method, and `encoding` only for an unsupported encoding. */
    char path[128], encoding[32];
    /* The request's struct grpc_stream was already created, so `method` can no longer change. */
    bool has_stream;
    /* Hashes of the headers that have one value, or 0 while a header has not come. */
    uint64_t path_hash, token_hash, authorization_hash;
    bool is_ambiguous; /* One of these headers came with two values */
    /* The remaining fields describe a plain HTTP request for relay.c. */
    bool is_other; /* The path names no gRPC method */
    bool is_malformed, has_length;
    size_t length;
    char verb[24], authority[264];
};

struct grpc_session {
    struct grpc_front *front;
    struct loop_connection *connection;
    h2o_socket_t *socket;
    nghttp2_session *http2;
    h2o_linklist_t awake;
    h2o_linklist_t streams; /* All open streams */
    h2o_linklist_t ready;   /* Streams with new output to submit to libnghttp2 */
    /* Streams that have no unsent data, and whose endpoints wait for room to send more. */
    h2o_linklist_t emptied;
    /* The number of all streams, and of those with an incomplete request or message. */
    size_t n_streams, n_receiving;
    size_t held_bytes, unsent_bytes; /* Memory and unsent output of all streams */
    /* Bytes of messages decompressed since the current read of the socket began. */
    size_t inflated_bytes;
    struct text rest; /* Output that the socket has not yet accepted; empty if there is none */
    size_t rest_sent;
    struct session_request_head head;
    bool heard; /* Input has arrived since the last periodic check by grpc_look() */
    /* When grpc_look() last noticed input, or else when the session was opened. */
    uint64_t heard_ms;
    bool asked; /* The idle client was pinged, and no input has been noticed since */
    /* While the server's preface is withheld (unfit.h): when the connection is closed. Else 0. */
    uint64_t silent_until_ms;
    bool is_closing, input_ended;
    enum { SESSION_OPEN, SESSION_LEAVES, SESSION_TAKES_NO_MORE } stage;
    /* The frames that grpc_session_serve() must send. `leave`: a first GOAWAY, which warns the
     * client that the connection will close. `take_no_more`: the final GOAWAY. `ask`: a PING. */
    bool leave, take_no_more, ask;
};

/* Starts a session on the connection, and processes the bytes that its socket has already received.
 * Closes the connection on failure. */
void grpc_session_open(struct grpc_front *front, struct loop_connection *connection);
void grpc_session_wake(struct grpc_session *session);
/* Does the session's pending work, and sends its output. May close and free the session. */
void grpc_session_serve(struct grpc_session *session);

#endif
