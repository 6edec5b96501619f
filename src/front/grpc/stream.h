/* One gRPC call, which is one HTTP/2 stream. The stream reassembles the client's messages for the
 * "endpoint", which is the handler of the called method. It also buffers the endpoint's messages
 * until they are sent. Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_GRPC_STREAM_H
#define TIERKV_FRONT_GRPC_STREAM_H

#include "base/container.h"
#include "front/grpc/envelope.h"
#include "front/grpc/session.h"

/* The error for a call with the header `hasleader` while there is no leader. Clients match this
 * exact text. */
#define GRPC_NO_LEADER "etcdserver: no leader"

/* The header that identified the caller. If a request has both `authorization` and `token`, the
 * header that is later in this enum wins. */
enum grpc_credential {
    STREAM_CREDENTIAL_NONE,
    STREAM_CREDENTIAL_AUTHORIZATION,
    STREAM_CREDENTIAL_TOKEN
};

struct grpc_stream {
    /* Links in the session's lists: `all` in `streams`, `noted` in `ready` or `emptied`. */
    h2o_linklist_t all, noted;
    struct grpc_stream *next_spare;
    struct grpc_session *session;
    int32_t id;
    unsigned spare_class;
    struct envelope in;
    struct reservation in_reservation; /* Memory budget reserved for a large request message */
    /* Received bytes that were not yet returned to the client's flow-control window. */
    size_t withheld;
    struct text out;
    size_t taken; /* Bytes of `out` that libnghttp2 has taken */
    /* Offset in `out` where the complete messages end, and the endpoint's next message begins. */
    size_t message_at;
    struct { /* A blob that is part of a response message, but is not copied into `out` */
        struct blob *blob; /* NULL if there is none, or it has been sent */
        size_t at;         /* Offset in `out` at which the blob belongs */
        size_t part, part_taken, unsent;
    } inset;
    size_t counted_held, counted_unsent;
    uint64_t began_us; /* When the endpoint began work on a unary call; else 0 */
    /* The version of the users and roles against which the caller was last checked, plus 1. */
    uint64_t admitted_version;
    enum grpc_credential credential;
    bool begun;       /* The request headers are complete */
    bool compresses;  /* The client may send compressed messages */
    bool wants_room;  /* The endpoint has paused sending, and waits for its callback `sent` */
    bool answering;   /* The response was submitted to libnghttp2 */
    bool input_ended; /* The client has finished sending */
    /* The stream is counted in session->n_receiving: a message has arrived only in part, or the
     * client of a unary call has not finished sending. */
    bool receiving;
    /* The call has ended, so no more response messages are accepted. `code` holds the gRPC status.
     */
    bool ended;
    bool lists_encodings; /* The response gets the header grpc-accept-encoding */
    bool is_http;         /* The request is plain HTTP, not gRPC */
    /* State for passing a plain HTTP request on to the HTTP/1.1 server. NULL for gRPC, and for a
     * request that was refused at once. */
    struct relay *relay;
    int code, http_status;
    struct text reason; /* The status message, percent-encoded for grpc-message */
    struct deadline deadline;
    struct grpc_call call;
    /* The endpoint's private state. call.own points here. */
    alignas(16) char own[];
};

/* Creates a stream for the method in session->head. Returns NULL if memory runs out. */
struct grpc_stream *grpc_stream_open(struct grpc_session *session, int32_t id);
/* Identifies the caller by a token from a request header, unless a header of the same or higher
 * priority has already done so. */
void grpc_stream_identify(struct grpc_stream *stream, enum grpc_credential credential,
                          h2o_iovec_t token);
/* Begins the call once its headers in session->head are complete. Ends the call if the headers are
 * invalid, or the caller is not allowed. */
void grpc_stream_begin(struct grpc_stream *stream);
/* Runs the endpoint's callback `closed`, and releases the stream. */
void grpc_stream_close(struct grpc_stream *stream);
void grpc_stream_receive(struct grpc_stream *stream, const uint8_t *bytes, size_t n);
/* Handles the end of the client's input. The message of a unary call is delivered now. */
void grpc_stream_finish(struct grpc_stream *stream);
/* Appends raw bytes to the response, without the prefix of a gRPC message. */
void grpc_stream_put(struct grpc_stream *stream, const char *bytes, size_t n);
/* Updates the stream's share of the session's counters: memory held, unsent bytes, and streams that
 * are receiving. */
void grpc_stream_count(struct grpc_stream *stream);
/* Moves the next `n` unsent bytes to `out`. */
void grpc_stream_take(struct grpc_stream *stream, uint8_t *out, size_t n);
size_t grpc_stream_unsent(const struct grpc_stream *stream);
/* Lets the client send as many more bytes as the stream has withheld from its window. */
void grpc_stream_window_open(struct grpc_stream *stream);

static inline struct grpc_stream *grpc_stream_of(struct grpc_call *call)
{
    return container_of(call, struct grpc_stream, call);
}
void grpc_stream_time_over(struct deadline *deadline);
void grpc_stream_spares_free(struct grpc_front *front);

#endif
