/* Truncates oversized HTTP/2 request bodies, and holds large bodies back by flow control until the
 * memory budget has room for them. It also refuses calls of gRPC (grpc_refusal.h).
 *
 * This file overrides h2o_http2_decode_data_payload(), which libh2o calls for each DATA frame
 * before it checks the size of the body. Flow control still counts the whole frame, so the client
 * can continue to send. No endpoint mistakes a truncated body for a complete one, because the
 * endpoints' limits are far below libh2o's. Runs on the thread of the connection's event loop.
 */
#include "front/http/h2o/guard_body.h"

#include "base/bytes.h"
#include "front/http/connection.h"
#include "front/http/h2o/grpc_refusal.h"
#include "front/http/h2o/guard_frames.h"
#include "front/http/h2o/guard_streams.h"
#include "front/http/intake.h"
#include "front/loop/loop.h"

#include <h2o/http2_internal.h>

#include <dlfcn.h>

/* A stream's initial flow-control window: the bytes that a client may send before the body has room
 * in the memory budget. This is the default of HTTP/2. */
#define WINDOW_BYTES  65535
#define SETTING_BYTES 6

/* libh2o's original h2o_http2_decode_data_payload(). */
static int (*library_decode)(h2o_http2_data_payload_t *, const h2o_http2_frame_t *, const char **);

bool guard_body_may_be_cut(const h2o_req_t *req)
{
    return req->version >= 0x200 &&
           req->entity.len >= req->conn->ctx->globalconf->max_request_entity_size;
}

const char *guard_body_at_least(const h2o_req_t *req)
{
    return guard_body_may_be_cut(req) ? "at least " : "";
}

/* Truncates the payload so that the body does not exceed `bytes_max`. */
static void cut_payload(h2o_http2_stream_t *stream, size_t bytes_max,
                        h2o_http2_data_payload_t *payload)
{
    size_t left = bytes_max - stream->_req_body->size;

    if (payload->length > left) {
        payload->length = left;
        /* Keep libh2o from comparing the truncated body with Content-Length. */
        stream->_expected_content_length = SIZE_MAX;
    }
}

/* Gives a body that arrives in one frame a buffer of about its own size, instead of libh2o's 8 KiB.
 * All threads can share the static prototype, because it keeps no freed buffers for reuse. */
static void buffer_fit(h2o_http2_stream_t *stream, const h2o_http2_frame_t *frame)
{
    static h2o_buffer_prototype_t fitting = {._initial_buf = {.capacity = 1}};

    if (stream->_req_body->bytes == NULL && (frame->flags & H2O_HTTP2_FRAME_FLAG_END_STREAM) != 0) {
        h2o_buffer_init(&stream->_req_body, &fitting);
    }
}

/* ---- Holding a large body back by flow control until memory is reserved for it ---- */

/* A request body's reservation in the memory budget. Allocated in the request's pool. */
struct guard_body {
    struct reservation reservation;
    h2o_http2_stream_t *stream;
    struct guard_body *next, **link; /* Links in the list guard.bodies */
};

bool guard_body_greet(struct st_h2o_http2_conn_t *http2)
{
    const uint32_t settings[][2] = {
        {H2O_HTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, guard_streams_max(http2)},
        {H2O_HTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES},
        {H2O_HTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, GUARD_HEADER_LIST_BYTES_MAX}};
    const size_t n = sizeof(settings) / sizeof(settings[0]), before = http2->_write.buf->size;
    const h2o_buffer_t *input = http2->sock->input;
    const char *unused;

    if (http2->_read_expect(http2, (const uint8_t *)input->bytes, input->size, &unused) < 0) {
        return false;
    }
    /* libh2o has just written its SETTINGS frame to the output. Replace it with this server's. */
    http2->_write.buf->size = before;
    uint8_t *at = (uint8_t *)h2o_buffer_reserve(&http2->_write.buf,
                                                GUARD_FRAME_HEAD_BYTES + n * SETTING_BYTES)
                      .base;
    at = h2o_http2_encode_frame_header(at, n * SETTING_BYTES, H2O_HTTP2_FRAME_TYPE_SETTINGS, 0, 0);
    for (size_t i = 0; i < n; i++, at += SETTING_BYTES) {
        bytes_big_endian_put(at, settings[i][0], 2);
        bytes_big_endian_put(at + 2, settings[i][1], 4);
    }
    http2->_write.buf->size += GUARD_FRAME_HEAD_BYTES + n * SETTING_BYTES;
    return true;
}

/* Continues a body after its wait for room in the memory budget. Opens the stream's full window if
 * the reservation was granted, and otherwise refuses the stream. */
static void body_wait_ended(struct reservation *reservation, bool is_granted)
{
    h2o_http2_stream_t *stream = container_of(reservation, struct guard_body, reservation)->stream;
    h2o_http2_conn_t *http2 = (h2o_http2_conn_t *)stream->req.conn;

    if (stream->state != H2O_HTTP2_STREAM_STATE_RECV_BODY ||
        http2->state == H2O_HTTP2_CONN_STATE_IS_CLOSING) {
        return;
    }
    if (!is_granted) {
        guard_streams_reset(http2, stream->stream_id, H2O_HTTP2_ERROR_REFUSED_STREAM);
        return;
    }
    h2o_http2_conn_request_write(http2);
    if (reservation->bytes == stream->_expected_content_length &&
        reservation->bytes > stream->_req_body->size) {
        intake_buffer_fit(&stream->_req_body, reservation->bytes);
    }
    /* Widen the client's window to the size that libh2o has assumed from the start. */
    h2o_http2_encode_window_update_frame(
        &http2->_write.buf, stream->stream_id,
        (int32_t)(H2O_HTTP2_SETTINGS_HOST.initial_window_size - WINDOW_BYTES));
}

static void body_disposed(void *pointer)
{
    struct guard_body *body = pointer;

    *body->link = body->next;
    if (body->next != NULL) {
        body->next->link = body->link;
    }
    reservation_leave(&body->reservation);
}

void guard_body_release(h2o_req_t *req)
{
    struct guard_body *body = http_of(connection_of(req))->guard.bodies;

    while (body != NULL && &body->stream->req != req) {
        body = body->next;
    }
    if (body != NULL) {
        reservation_leave(&body->reservation);
    }
}

/* Asks for a reservation of memory for the whole body, if this frame is the one with which the
 * body reaches half of the initial window. */
static void body_ask(h2o_http2_conn_t *http2, h2o_http2_stream_t *stream,
                     const h2o_http2_frame_t *frame)
{
    const size_t came = H2O_HTTP2_SETTINGS_HOST.initial_window_size -
                        (size_t)h2o_http2_window_get_window(&stream->input_window);
    struct loop_connection *connection = http2->sock->on_close.data;

    if (came >= WINDOW_BYTES / 2 || came + frame->length < WINDOW_BYTES / 2 ||
        stream->_req_body->size > came || (frame->flags & H2O_HTTP2_FRAME_FLAG_END_STREAM) != 0) {
        return;
    }
    const size_t length = stream->_expected_content_length;
    const size_t most = http2->super.ctx->globalconf->max_request_entity_size;
    struct guard_body *body = h2o_mem_alloc_shared(&stream->req.pool, sizeof(*body), body_disposed);
    struct guard_body **first = &http_of(connection)->guard.bodies;
    *body = (struct guard_body){
        .reservation.sender = connection, .stream = stream, .next = *first, .link = first};
    if (body->next != NULL) {
        body->next->link = &body->next;
    }
    *first = body;
    if (reservation_ask(&body->reservation, connection->loop,
                        length == SIZE_MAX || length == 0
                            ? intake_body_bytes_max(connection->loop->server)
                        : length < most ? length
                                        : most,
                        body_wait_ended)) {
        body_wait_ended(&body->reservation, true);
    }
}

/* Export the function below, so that it overrides libh2o's function of the same name. */
#pragma GCC visibility push(default)

int h2o_http2_decode_data_payload(h2o_http2_data_payload_t *payload, const h2o_http2_frame_t *frame,
                                  const char **err_desc)
{
    int error = library_decode(payload, frame, err_desc);
    h2o_http2_conn_t *http2 = guard_parsing()->data;
    h2o_http2_stream_t *stream = h2o_http2_conn_get_stream(http2, frame->stream_id);

    if (error != 0 || stream == NULL || stream->state != H2O_HTTP2_STREAM_STATE_RECV_BODY) {
        return error;
    }
    if (grpc_refusal_is_due(&stream->req)) {
        guard_streams_send_headers(http2, frame->stream_id, grpc_refusal_fields(),
                                   H2O_HTTP2_FRAME_FLAG_END_STREAM);
        /* This tells the client to stop sending, and to keep the response (RFC 9113, 8.1). */
        guard_streams_reset(http2, frame->stream_id, H2O_HTTP2_ERROR_NONE);
        return 0;
    }
    body_ask(http2, stream, frame);
    cut_payload(stream, http2->super.ctx->globalconf->max_request_entity_size, payload);
    buffer_fit(stream, frame);
    return 0;
}

#pragma GCC visibility pop

__attribute__((constructor)) static void find_library(void)
{
    *(void **)&library_decode = dlsym(RTLD_NEXT, "h2o_http2_decode_data_payload");
}

bool guard_body_is_linked(void)
{
    return library_decode != NULL && dlsym(RTLD_DEFAULT, "h2o_http2_decode_data_payload") ==
                                         (void *)h2o_http2_decode_data_payload;
}
