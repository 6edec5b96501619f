/* See guard_body.h. The library calls h2o_http2_decode_data_payload() for each DATA frame, before
 * it checks the size of the body. HTTP/2's windows count the whole frame, so that the client can go
 * on sending. Endpoints accept far less than the library, so that no endpoint takes a shortened
 * body for a complete one. Runs on the connection's loop. */
#include "front/http/h2o/guard_body.h"

#include "base/bytes.h"
#include "front/http/h2o/guard_frames.h"
#include "front/http/h2o/guard_streams.h"
#include "front/http/intake.h"
#include "front/loop/loop.h"

#include <h2o/http2_internal.h>

#include <dlfcn.h>

/* What a client may send on a stream before the body has room. It is the default of HTTP/2. */
#define WINDOW_BYTES  65535
#define SETTING_BYTES 6

/* With the library's arguments. */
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

/* Keeps only as much of the payload as the library has room for. */
static void cut_payload(h2o_http2_stream_t *stream, size_t bytes_max,
                        h2o_http2_data_payload_t *payload)
{
    size_t room = bytes_max - stream->_req_body->size;

    if (payload->length > room) {
        payload->length = room;
        stream->_expected_content_length = SIZE_MAX; /* Not to be compared with the rest */
    }
}

/* A body that comes in one frame takes only its size. The library would give it 8 KiB. Buffers of this
 * prototype are not kept for later, so that all threads can share it. */
static void buffer_fit(h2o_http2_stream_t *stream, const h2o_http2_frame_t *frame)
{
    static h2o_buffer_prototype_t fitting = {._initial_buf = {.capacity = 1}};

    if (stream->_req_body->bytes == NULL && (frame->flags & H2O_HTTP2_FRAME_FLAG_END_STREAM) != 0) {
        h2o_buffer_init(&stream->_req_body, &fitting);
    }
}

/* ---- Flow control ---- */

/* Lives in the request's pool. */
struct body {
    struct room room; /* First */
    h2o_http2_stream_t *stream;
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
    /* The library has just written its settings. Ours take their place. */
    http2->_write.buf->size = before;
    uint8_t *at = (uint8_t *)h2o_buffer_reserve(&http2->_write.buf,
                                                GUARD_FRAME_HEAD_BYTES + n * SETTING_BYTES)
                      .base;
    at = h2o_http2_encode_frame_header(at, n * SETTING_BYTES, H2O_HTTP2_FRAME_TYPE_SETTINGS, 0, 0);
    for (size_t i = 0; i < n; i++, at += SETTING_BYTES) {
        big_endian_put(at, settings[i][0], 2);
        big_endian_put(at + 2, settings[i][1], 4);
    }
    http2->_write.buf->size += GUARD_FRAME_HEAD_BYTES + n * SETTING_BYTES;
    return true;
}

static void body_wait_ended(struct room *room, bool is_granted)
{
    h2o_http2_stream_t *stream = ((struct body *)room)->stream;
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
    if (room->bytes == stream->_expected_content_length && room->bytes > stream->_req_body->size) {
        intake_buffer_fit(&stream->_req_body, room->bytes);
    }
    /* From now on the client has the window that the library believes it has. */
    h2o_http2_encode_window_update_frame(
        &http2->_write.buf, stream->stream_id,
        (int32_t)(H2O_HTTP2_SETTINGS_HOST.initial_window_size - WINDOW_BYTES));
}

static void body_disposed(void *pointer)
{
    room_leave(pointer);
}

/* A body asks for room with the frame that uses up half of its first window. */
static void body_ask(h2o_http2_conn_t *http2, h2o_http2_stream_t *stream,
                     const h2o_http2_frame_t *frame)
{
    const size_t came = H2O_HTTP2_SETTINGS_HOST.initial_window_size -
                        (size_t)h2o_http2_window_get_window(&stream->input_window);
    struct connection *connection = http2->sock->on_close.data;

    if (came >= WINDOW_BYTES / 2 || came + frame->length < WINDOW_BYTES / 2 ||
        stream->_req_body->size > came || (frame->flags & H2O_HTTP2_FRAME_FLAG_END_STREAM) != 0) {
        return;
    }
    const size_t length = stream->_expected_content_length;
    const size_t most = http2->super.ctx->globalconf->max_request_entity_size;
    struct body *body = h2o_mem_alloc_shared(&stream->req.pool, sizeof(*body), body_disposed);
    *body = (struct body){.room.sender = connection, .stream = stream};
    if (room_ask(&body->room, connection->loop,
                 length == SIZE_MAX || length == 0 ? intake_body_bytes_max(connection->loop->server)
                 : length < most                   ? length
                                                   : most,
                 body_wait_ended)) {
        body_wait_ended(&body->room, true);
    }
}

/* libh2o finds these functions only if they are visible. */
#pragma GCC visibility push(default)

int h2o_http2_decode_data_payload(h2o_http2_data_payload_t *payload, const h2o_http2_frame_t *frame,
                                  const char **err_desc)
{
    int error = library_decode(payload, frame, err_desc);
    h2o_http2_conn_t *http2 = guard_parsing()->data;
    h2o_http2_stream_t *stream = h2o_http2_conn_get_stream(http2, frame->stream_id);

    if (error == 0 && stream != NULL && stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY) {
        body_ask(http2, stream, frame);
        cut_payload(stream, http2->super.ctx->globalconf->max_request_entity_size, payload);
        buffer_fit(stream, frame);
    }
    return error;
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
