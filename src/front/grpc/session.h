/* One HTTP/2 connection with its calls: reads, sends and closes. Runs on the loop's thread.
 *
 * libnghttp2 must not be left while one of its callbacks runs, and a session must not end there. So endpoints and
 * callbacks only leave notes. grpc_session_serve() acts on them, once in a turn. */
#ifndef TIERKV_FRONT_GRPC_SESSION_H
#define TIERKV_FRONT_GRPC_SESSION_H

#include "front/grpc/call.h"
#include "front/grpc/deadlines.h"
#include "front/grpc/front.h"

#include <nghttp2/nghttp2.h>

/* What is gathered for one write. */
#define OUTPUT_BYTES 65536
/* The largest frame that libnghttp2 makes, with its head. */
#define FRAME_BYTES_MAX (16384 + 9)

#define SPARE_CLASSES 9

struct grpc_stream;

/* Of one loop. */
struct grpc_front {
    struct loop *loop;
    grpc_adopt *adopt;
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *options;
    h2o_linklist_t awake; /* Sessions with something to do in this turn */
    struct deadlines deadlines;
    struct grpc_stream *spares[SPARE_CLASSES]; /* By room for the endpoint's own */
    size_t spares_bytes;
    struct text dropped; /* What endpoints send after the end of a call */
    size_t message_bytes_max;
    bool stopping;
    struct { /* Of the session that sends at the moment */
        size_t n;
        bool full;
        uint8_t bytes[OUTPUT_BYTES + 2 * FRAME_BYTES_MAX];
    } output;
};

/* What the header of a request says, while it is read. */
struct request_head {
    const struct grpc_method *method;
    bool is_post, is_grpc, compresses, needs_leader;
    bool has_timeout, timeout_is_wrong;
    uint64_t timeout_ms;
    /* Only if they are not known: for the error, and cut off if long */
    char path[128], encoding[32];
    bool has_stream; /* Its method is then fixed */
    /* For relay.c */
    bool is_other; /* The path is of no method */
    bool is_malformed, has_length;
    size_t length;
    char verb[24], authority[264];
};

struct grpc_session {
    struct grpc_front *front;
    struct connection *connection;
    h2o_socket_t *socket;
    nghttp2_session *http2;
    h2o_linklist_t awake;
    h2o_linklist_t streams; /* All */
    h2o_linklist_t ready;   /* Streams with something that nghttp2 does not know */
    h2o_linklist_t emptied; /* Streams whose endpoints wait for room, and have nothing unsent */
    size_t n_streams, n_receiving;   /* Receiving: a request or a message is not complete */
    size_t held_bytes, unsent_bytes; /* By all streams */
    size_t inflated_bytes;           /* From the present input */
    char *rest;                      /* What the kernel did not take yet, or NULL */
    size_t rest_bytes, rest_sent;
    struct request_head head;
    bool heard;        /* Since the last look */
    uint64_t heard_ms; /* Last time; 0 at first */
    bool asked;        /* A PING asks whether the client is there */
    bool is_closing, input_ended;
    enum { SESSION_OPEN, SESSION_LEAVES, SESSION_TAKES_NO_MORE } stage;
    bool leave, take_no_more, ask; /* For the next turn */
};

/* Takes over what the socket has received. */
void grpc_session_open(struct grpc_front *front, struct connection *connection);
void grpc_session_wake(struct grpc_session *session);
/* Acts on all notes, and sends. It may close the connection. */
void grpc_session_serve(struct grpc_session *session);
/* Not inside a callback of libnghttp2, nor of an endpoint. */
void grpc_session_close(struct grpc_session *session);

#endif
