/* One call: a stream of HTTP/2. Puts the client's messages together and keeps the endpoint's until they are sent.
 * Runs on the loop's thread. */
#ifndef TIERKV_FRONT_GRPC_STREAM_H
#define TIERKV_FRONT_GRPC_STREAM_H

#include "front/grpc/envelope.h"
#include "front/grpc/session.h"

/* For calls with hasleader. Clients know these words. */
#define GRPC_NO_LEADER "etcdserver: no leader"

/* Where the caller comes from. A later one counts before an earlier one. */
enum grpc_credential { CREDENTIAL_NONE, CREDENTIAL_AUTHORIZATION, CREDENTIAL_TOKEN };

struct grpc_stream {
    h2o_linklist_t all, noted; /* In its session; `noted`: ready or emptied */
    struct grpc_stream *next_spare;
    struct grpc_session *session;
    int32_t id;
    unsigned spare_class;
    struct envelope in;
    struct room in_room; /* Of a large message */
    size_t withheld;     /* Bytes that have come while it waits. The client's window lacks them */
    struct text out;
    size_t taken;          /* By nghttp2, from `out` */
    size_t message_at;     /* Where the whole messages end, and the endpoint's next one begins */
    struct {               /* It stands in the message, but not in `out` */
        struct blob *blob; /* NULL: there is none, or it has left */
        size_t at;         /* In `out` */
        size_t part, part_taken, unsent;
    } inset;
    size_t counted_held, counted_unsent;
    uint64_t began_us;         /* Of the endpoint's work on a unary call; or 0 */
    uint64_t admitted_version; /* Of the grants */
    enum grpc_credential credential;
    bool begun;           /* Its header is complete */
    bool compresses;      /* The client may */
    bool wants_room;      /* Its endpoint waits for `sent` */
    bool answering;       /* nghttp2 knows of the answer */
    bool input_ended;     /* The client sends no more */
    bool receiving;       /* Counted in the session */
    bool ended;           /* `code` is set, and the endpoint sends no more */
    bool lists_encodings; /* The answer says what this server understands */
    bool is_http;         /* It is no call of gRPC */
    struct relay *relay;  /* Of such a stream, unless it was refused at once */
    int code, http_status;
    struct text reason; /* As grpc-message has it */
    struct deadline deadline;
    struct grpc_call call;
    /* The endpoint's own */
    _Alignas(16) char own[];
};

/* For the method of session->head. NULL: out of memory */
struct grpc_stream *grpc_stream_open(struct grpc_session *session, int32_t id);
/* A field of the header has a token. */
void grpc_stream_identify(struct grpc_stream *stream, enum grpc_credential credential,
                          h2o_iovec_t token);
/* The header is complete: begins the call by session->head. */
void grpc_stream_begin(struct grpc_stream *stream);
/* Tells the endpoint, and forgets the stream. */
void grpc_stream_close(struct grpc_stream *stream);
void grpc_stream_receive(struct grpc_stream *stream, const uint8_t *bytes, size_t n);
/* The client sends no more. */
void grpc_stream_finish(struct grpc_stream *stream);
/* Adds bytes to the answer that are no message. */
void grpc_stream_put(struct grpc_stream *stream, const char *bytes, size_t n);
/* Tells the session what the stream holds, and whether something is on its way. */
void grpc_stream_count(struct grpc_stream *stream);
/* Moves the next `n` unsent bytes to `out`. */
void grpc_stream_take(struct grpc_stream *stream, uint8_t *out, size_t n);
size_t grpc_stream_unsent(const struct grpc_stream *stream);
void grpc_stream_time_over(struct deadline *deadline);
void grpc_stream_spares_free(struct grpc_front *front);

#endif
