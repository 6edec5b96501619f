/* Connects libnghttp2 to the gRPC streams. Its callbacks parse the request headers, and pass the
 * request's data to stream.c, or to relay.c if the request is plain HTTP. Responses are submitted
 * as headers, data and trailers. */
#include "front/grpc/frames.h"

#include "front/grpc/header_values.h"
#include "front/grpc/relay.h"
#include "front/loop/credentials.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define LITERAL(text) ((uint8_t *)(uintptr_t)(text))
#define LIVES         (NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE)
#define FIELD(name, value)                                                                         \
    {                                                                                              \
        LITERAL(name), LITERAL(value), sizeof(name) - 1, sizeof(value) - 1, LIVES                  \
    }

/* ---- Submitting responses to libnghttp2 ---- */

static const nghttp2_nv content_type = FIELD("content-type", "application/grpc");

/* Fills `fields` with the trailers that end a call, such as grpc-status. Returns their number. */
static size_t status_fields(const struct grpc_stream *stream, nghttp2_nv fields[3])
{
    static const char numbers[][3] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                      "9", "10", "11", "12", "13", "14", "15", "16"};
    size_t n = 0;

    assert(stream->code >= 0 && (size_t)stream->code < sizeof(numbers) / sizeof(numbers[0]));
    const char *number = numbers[stream->code];
    fields[n++] = (nghttp2_nv){LITERAL("grpc-status"), LITERAL(number), 11, strlen(number), LIVES};
    if (stream->reason.n > 0) {
        fields[n++] = (nghttp2_nv){LITERAL("grpc-message"), LITERAL(stream->reason.bytes), 12,
                                   stream->reason.n, NGHTTP2_NV_FLAG_NO_COPY_NAME};
    }
    if (stream->lists_encodings) {
        fields[n++] = (nghttp2_nv)FIELD("grpc-accept-encoding", "identity,gzip,deflate");
    }
    return n;
}

static void submit_trailer(const struct grpc_stream *stream)
{
    nghttp2_nv fields[3];
    const size_t n = status_fields(stream, fields);

    nghttp2_submit_trailer(stream->session->http2, stream->id, fields, n);
}

/* Tells libnghttp2 the size of the stream's next DATA frame, and whether that frame is the last.
 * on_send_data() then writes the bytes. */
static ssize_t on_read_data(nghttp2_session *, int32_t, uint8_t *, size_t room, uint32_t *flags,
                            nghttp2_data_source *source, void *)
{
    const struct grpc_stream *stream = source->ptr;
    const size_t unsent = grpc_stream_unsent(stream);

    if (unsent == 0 && !stream->ended) {
        return NGHTTP2_ERR_DEFERRED; /* frames_answer() resumes the stream */
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (unsent > room) {
        return (ssize_t)room;
    }
    if (stream->ended && stream->is_http) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (stream->code != GRPC_OK) {
            return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* Resets the stream */
        }
    } else if (stream->ended) {
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        submit_trailer(stream);
    }
    return (ssize_t)unsent;
}

static int on_send_data(nghttp2_session *, nghttp2_frame *, const uint8_t *head, size_t n,
                        nghttp2_data_source *source, void *user_data)
{
    struct grpc_session *session = user_data;
    struct grpc_front *front = session->front;
    struct grpc_stream *stream = source->ptr;
    uint8_t *out = front->output.bytes + front->output.n;

    if (front->output.n + n > SESSION_OUTPUT_BYTES) {
        front->output.full = true;
        return NGHTTP2_ERR_WOULDBLOCK;
    }
    memcpy(out, head, 9);
    front->output.n += 9 + n;
    grpc_stream_take(stream, out + 9, n);
    return 0;
}

/* Submits `fields` as the response headers, or resets the stream if that fails. */
static void headers_submit(struct grpc_stream *stream, const nghttp2_nv *fields, size_t n,
                           bool has_body)
{
    nghttp2_session *http2 = stream->session->http2;
    const nghttp2_data_provider body = {.source.ptr = stream, .read_callback = on_read_data};

    stream->answering = true;
    if (nghttp2_submit_response(http2, stream->id, fields, n, has_body ? &body : NULL) != 0) {
        nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, stream->id, NGHTTP2_INTERNAL_ERROR);
    }
}

/* Submits the response headers. If the call has already ended without a message, the gRPC status
 * goes into the same frame, and no body follows. */
static void submit_answer(struct grpc_stream *stream)
{
    static const nghttp2_nv status_200 = FIELD(":status", "200");
    nghttp2_nv fields[5] = {status_200, content_type};
    char status[4];

    if (!stream->ended || grpc_stream_unsent(stream) > 0) {
        headers_submit(stream, fields, 2, true);
        return;
    }
    if (stream->http_status != 200 || stream->is_http) {
        snprintf(status, sizeof(status), "%d",
                 stream->http_status != 200 ? stream->http_status : 503);
        fields[0].value = LITERAL(status);
        fields[0].flags = NGHTTP2_NV_FLAG_NO_COPY_NAME;
    }
    headers_submit(stream, fields, 2 + status_fields(stream, fields + 2), false);
}

void frames_answer(struct grpc_stream *stream)
{
    if (stream->answering) {
        /* This call fails harmlessly if the stream is already sending. */
        nghttp2_session_resume_data(stream->session->http2, stream->id);
    } else {
        submit_answer(stream);
    }
}

void frames_answer_with(struct grpc_stream *stream, const nghttp2_nv *fields, size_t n)
{
    headers_submit(stream, fields, n, true);
    grpc_session_wake(stream->session);
}

/* ---- Receiving the headers and data of requests ---- */

static int on_begin_headers(nghttp2_session *, const nghttp2_frame *frame, void *user_data)
{
    struct grpc_session *session = user_data;

    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        memset(&session->head, 0, sizeof(session->head));
    }
    return 0;
}

#define IS(bytes, n, literal) h2o_memis(bytes, n, H2O_STRLIT(literal))

static void text_keep(char *out, size_t size, const uint8_t *value, size_t n)
{
    n = n < size ? n : size - 1;
    memcpy(out, value, n);
    out[n] = '\0';
}

/* Returns the stream whose headers are being read, and creates it on first use. Once the stream
 * exists, its method cannot change, so a later :path is ignored. Returns NULL if memory runs out.
 */
static struct grpc_stream *stream_need(struct grpc_session *session, int32_t id)
{
    struct grpc_stream *stream = nghttp2_session_get_stream_user_data(session->http2, id);

    if (stream == NULL) {
        session->head.has_stream = true;
        stream = grpc_stream_open(session, id);
        nghttp2_session_set_stream_user_data(session->http2, id, stream);
    }
    return stream;
}

/* Notes the value of a header that has one value. `hash` is that header's field of `head`. */
static void single_note(struct session_request_head *head, uint64_t *hash, const uint8_t *value,
                        size_t n)
{
    const uint64_t earlier = *hash;

    *hash = XXH3_64bits(value, n);
    head->is_ambiguous |= earlier != 0 && earlier != *hash;
}

/* Handles the :path header by looking up the gRPC method. An unknown path is also recorded for
 * relay.c, because only the complete headers show whether the request is gRPC or plain HTTP. */
static int path_take(struct grpc_session *session, int32_t id, const uint8_t *path, size_t n)
{
    const struct grpc_api *api = session->front->loop->server->options.grpc_api;

    if (session->head.has_stream) {
        return 0;
    }
    session->head.method = api != NULL ? api->find((const char *)path, n) : NULL;
    if (session->head.method != NULL) {
        return 0;
    }
    text_keep(session->head.path, sizeof(session->head.path), path, n);
    struct grpc_stream *stream = stream_need(session, id);
    if (stream == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    session->head.is_other = true;
    relay_path_add(stream, h2o_iovec_init(path, n));
    return 0;
}

/* Handles a header that carries a token. The caller is identified at once, so that the token need
 * not be stored. */
static int token_take(struct grpc_session *session, int32_t id, enum grpc_credential credential,
                      h2o_iovec_t value)
{
    struct grpc_stream *stream = stream_need(session, id);

    if (stream == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    grpc_stream_identify(stream, credential, credentials_bearer_read(value));
    return 0;
}

static int client_take(struct grpc_session *session, int32_t id, bool overrides,
                       const uint8_t *value, size_t n)
{
    struct grpc_stream *stream = stream_need(session, id);

    if (stream == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (overrides || stream->call.client[0] == '\0') {
        text_keep(stream->call.client, sizeof(stream->call.client), value, n);
    }
    return 0;
}

/* Records one request header in session->head. If the path names no gRPC method, also passes the
 * header to relay.c, because the request may be plain HTTP. */
static int on_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_n, const uint8_t *value, size_t value_n, uint8_t, void *user_data)
{
    struct grpc_session *session = user_data;
    struct session_request_head *head = &session->head;

    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0;
    }
    struct grpc_stream *other =
        head->is_other ? nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id) : NULL;
    if (other != NULL && name_n > 0 && name[0] != ':') {
        relay_field_add(other, h2o_iovec_init(name, name_n), h2o_iovec_init(value, value_n));
    }
    if (IS(name, name_n, ":path")) {
        single_note(head, &head->path_hash, value, value_n);
        return path_take(session, frame->hd.stream_id, value, value_n);
    }
    if (IS(name, name_n, ":method")) {
        head->is_post = IS(value, value_n, "POST");
        text_keep(head->verb, sizeof(head->verb), value, value_n);
    } else if (IS(name, name_n, ":authority")) {
        text_keep(head->authority, sizeof(head->authority), value, value_n);
    } else if (IS(name, name_n, "content-type")) {
        head->is_grpc = header_values_type_is_grpc((const char *)value, value_n);
    } else if (IS(name, name_n, "grpc-timeout")) {
        head->has_timeout = true;
        head->timeout_is_wrong =
            !header_values_timeout((const char *)value, value_n, &head->timeout_ms);
    } else if (IS(name, name_n, "grpc-encoding") && !IS(value, value_n, "identity")) {
        head->compresses = IS(value, value_n, "gzip") || IS(value, value_n, "deflate");
        text_keep(head->encoding, sizeof(head->encoding), value, head->compresses ? 0 : value_n);
    } else if (IS(name, name_n, "hasleader")) {
        head->needs_leader = IS(value, value_n, "true");
    } else if (head->method != NULL && !head->method->unary &&
               (IS(name, name_n, "tierkv-client") || IS(name, name_n, "user-agent"))) {
        return client_take(session, frame->hd.stream_id, name[0] == 't', value, value_n);
    } else if (IS(name, name_n, "token")) {
        single_note(head, &head->token_hash, value, value_n);
        return token_take(session, frame->hd.stream_id, STREAM_CREDENTIAL_TOKEN,
                          h2o_iovec_init(value, value_n));
    } else if (IS(name, name_n, "authorization")) {
        single_note(head, &head->authorization_hash, value, value_n);
        return token_take(session, frame->hd.stream_id, STREAM_CREDENTIAL_AUTHORIZATION,
                          h2o_iovec_init(value, value_n));
    }
    return 0;
}

static struct grpc_stream *stream_find(nghttp2_session *http2, int32_t id)
{
    return nghttp2_session_get_stream_user_data(http2, id);
}

static int on_data(nghttp2_session *http2, uint8_t, int32_t id, const uint8_t *bytes, size_t n,
                   void *)
{
    struct grpc_stream *stream = stream_find(http2, id);

    if (stream != NULL && stream->relay != NULL) {
        relay_receive(stream, bytes, n);
    } else if (stream != NULL && stream->begun) {
        grpc_stream_receive(stream, bytes, n);
    } else {
        nghttp2_session_consume_connection(http2, n);
    }
    return 0;
}

/* Handles a completely received frame. A request's headers begin a gRPC call or a plain HTTP
 * request, and the flag END_STREAM ends the request's input.
 *
 * To close a connection gracefully, the server sends a first GOAWAY as a warning, and then a PING.
 * The acknowledgement of that PING triggers the final GOAWAY.
 */
static int on_frame(nghttp2_session *http2, const nghttp2_frame *frame, void *user_data)
{
    struct grpc_session *session = user_data;
    struct grpc_stream *stream;

    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0) {
        session->take_no_more = session->stage == SESSION_LEAVES;
        return 0;
    }
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) {
        return 0;
    }
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        stream = stream_need(session, frame->hd.stream_id);
        if (stream == NULL) {
            return nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                             NGHTTP2_INTERNAL_ERROR);
        }
        if (session->head.is_other && !session->head.is_grpc) {
            relay_begin(stream, (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0);
        } else {
            grpc_stream_begin(stream);
        }
    }
    stream = stream_find(http2, frame->hd.stream_id);
    if (stream == NULL || !stream->begun || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) {
        return 0;
    }
    if (stream->relay != NULL) {
        relay_finish(stream);
    } else {
        grpc_stream_finish(stream);
    }
    return 0;
}

/* ---- Closing streams ---- */

/* Resets the stream if its response is complete while the client is still sending, so that the
 * client stops. */
static int on_sent(nghttp2_session *http2, const nghttp2_frame *frame, void *)
{
    const struct grpc_stream *stream;

    if (frame->hd.type != NGHTTP2_HEADERS || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) {
        return 0;
    }
    stream = stream_find(http2, frame->hd.stream_id);
    if (stream != NULL && !stream->input_ended) {
        return nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                         NGHTTP2_NO_ERROR);
    }
    return 0;
}

static int on_stream_close(nghttp2_session *http2, int32_t id, uint32_t, void *)
{
    struct grpc_stream *stream = stream_find(http2, id);

    if (stream != NULL) {
        grpc_stream_close(stream);
    }
    return 0;
}

nghttp2_session_callbacks *frames_callbacks_new(void)
{
    nghttp2_session_callbacks *callbacks;

    if (nghttp2_session_callbacks_new(&callbacks) != 0) {
        return NULL;
    }
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, on_send_data);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    return callbacks;
}
