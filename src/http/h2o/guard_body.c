/* See guard_body.h. The library calls h2o_http2_decode_data_payload() for each DATA frame, before
 * it checks the size of the body. HTTP/2's windows count the whole frame, so that the client can go
 * on sending. Endpoints accept far less than the library, so that no endpoint takes a shortened
 * body for a complete one. Runs on the connection's loop. */
#include "http/h2o/guard_body.h"

#include "front/loop.h"

#include <h2o/http2_internal.h>

#include <dlfcn.h>

/* With the library's arguments. */
static int (*library_decode)(h2o_http2_data_payload_t *, const h2o_http2_frame_t *, const char **);

const char *guard_body_at_least(const h2o_req_t *req)
{
    bool may_be_cut = req->version >= 0x200 &&
                      req->entity.len >= req->conn->ctx->globalconf->max_request_entity_size;

    return may_be_cut ? "at least " : "";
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

/* libh2o finds these functions only if they are visible. */
#pragma GCC visibility push(default)

int h2o_http2_decode_data_payload(h2o_http2_data_payload_t *payload, const h2o_http2_frame_t *frame,
                                  const char **err_desc)
{
    int error = library_decode(payload, frame, err_desc);
    h2o_http2_conn_t *http2 = guard_parsing()->data;
    h2o_http2_stream_t *stream = h2o_http2_conn_get_stream(http2, frame->stream_id);

    if (error == 0 && stream != NULL && stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY) {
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
