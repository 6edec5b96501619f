/* Admits and resets HTTP/2 streams, and closes HTTP/2 connections, by changing libh2o's internal
 * state. The functions are declared in guard_streams.h and guard.h. */
#include "front/http/h2o/guard_streams.h"

#include "front/loop/buffers.h"

uint32_t guard_streams_max(const h2o_http2_conn_t *http2)
{
    const struct loop_connection *connection = http2->sock->on_close.data;
    const uint32_t wanted = connection->loop->server->options.streams_max;

    return wanted > GUARD_LIBRARY_STREAMS_MAX ? wanted : GUARD_LIBRARY_STREAMS_MAX;
}

/* Gets around libh2o's stream limit by counting the stream as a pushed one. libh2o has one counter
 * for the client's streams (`pull`) and one for pushed streams (`push`). Its limit checks only
 * `pull`, and all its other code uses their sum. This server pushes nothing, so `push` is otherwise
 * unused. */
void guard_streams_admit(h2o_http2_conn_t *http2, h2o_http2_stream_t *stream)
{
    if (http2->num_streams.push.open < guard_streams_max(http2) - GUARD_LIBRARY_STREAMS_MAX) {
        http2->num_streams.pull.open--;
        http2->num_streams.push.open++;
        stream->_num_streams_slot = &http2->num_streams.push;
    }
}

static uint32_t streams_open(const h2o_http2_conn_t *http2)
{
    return http2->num_streams.pull.open + http2->num_streams.push.open;
}

void guard_streams_send_headers(h2o_http2_conn_t *http2, uint32_t stream_id, h2o_iovec_t fields,
                                uint8_t flags)
{
    struct loop_connection *connection = http2->sock->on_close.data;
    const h2o_iovec_t frame =
        h2o_buffer_reserve(&http2->_write.buf, H2O_HTTP2_FRAME_HEADER_SIZE +
                                                   HPACK_ENCODER_BEGIN_BYTES_MAX + fields.len);
    uint8_t *payload = (uint8_t *)frame.base + H2O_HTTP2_FRAME_HEADER_SIZE;
    size_t n = hpack_encoder_begin(&http_of(connection)->answer_fields,
                                   http2->peer_settings.header_table_size, payload);

    memcpy(payload + n, fields.base, fields.len);
    n += fields.len;
    h2o_http2_encode_frame_header((uint8_t *)frame.base, n, H2O_HTTP2_FRAME_TYPE_HEADERS,
                                  H2O_HTTP2_FRAME_FLAG_END_HEADERS | flags, (int32_t)stream_id);
    http2->_write.buf->size += H2O_HTTP2_FRAME_HEADER_SIZE + n;
    h2o_http2_conn_request_write(http2);
}

void guard_streams_reset(h2o_http2_conn_t *http2, uint32_t stream_id, int error)
{
    h2o_http2_stream_t *stream = h2o_http2_conn_get_stream(http2, stream_id);

    h2o_http2__encode_rst_stream_frame(&http2->_write.buf, stream_id, -error);
    h2o_http2_conn_request_write(http2);
    if (stream != NULL) {
        h2o_http2_stream_reset(http2, stream);
    }
}

/* ---- Closing connections ---- */

/* Sends GOAWAY, and stops accepting requests. The last stream id is fixed at the first call,
 * because a second GOAWAY must not name a later stream than the first. */
static void goaway_send(h2o_http2_conn_t *http2, int error, const char *reason)
{
    struct guard *guard = guard_of(http2->sock);

    if (!guard->takes_no_more) {
        guard->takes_no_more = true;
        guard->last_stream = http2->pull_stream_ids.max_open;
    }
    h2o_http2_encode_goaway_frame(&http2->_write.buf, guard->last_stream, error,
                                  h2o_iovec_init(reason, strlen(reason)));
    h2o_http2_conn_request_write(http2);
}

/* Sends GOAWAY with NO_ERROR. With any other code, the Node.js client would abandon the requests
 * that the server has already accepted. */
void guard_streams_drain(h2o_http2_conn_t *http2, const char *reason)
{
    if (!guard_of(http2->sock)->takes_no_more) {
        goaway_send(http2, H2O_HTTP2_ERROR_NONE, reason);
    }
}

void guard_streams_abort(h2o_http2_conn_t *http2, int error, const char *reason)
{
    buffers_tell_cut(http2->sock->on_close.data, reason);
    goaway_send(http2, error, reason);
    http2->state = H2O_HTTP2_CONN_STATE_IS_CLOSING;
}

/* Closes each HTTP/2 connection that accepts no more requests and has no open stream. With `stops`,
 * also starts to drain all other connections. */
static void connections_visit(struct loop *loop, bool stops)
{
    const h2o_linklist_t *anchor = &loop->context.http2._conns;

    for (h2o_linklist_t *link = anchor->next; link != anchor; link = link->next) {
        h2o_http2_conn_t *http2 = container_of(link, h2o_http2_conn_t, _conns);
        if (http2->state != H2O_HTTP2_CONN_STATE_OPEN) {
            continue;
        }
        if (guard_of(http2->sock)->takes_no_more && streams_open(http2) == 0) {
            /* In this state the library closes the connection after its next write. */
            h2o_http2_conn_request_write(http2);
            http2->state = H2O_HTTP2_CONN_STATE_HALF_CLOSED;
        } else if (stops) {
            guard_streams_drain(http2, "no more requests");
        }
    }
}

void guard_turn(struct loop *loop)
{
    connections_visit(loop, false);
}

void guard_stop_begin(struct loop *loop)
{
    h2o_context_request_shutdown(&loop->context);
    h2o_timeout_unlink(&loop->context.http2._graceful_shutdown_timeout);
}

void guard_stop_go_on(struct loop *loop)
{
    connections_visit(loop, true);
}

/* ---- Resetting the streams, or closing the connection, of a client that is too slow ---- */

/* Returns the stream in this slot of the hash table if it waits for its client, either for the
 * request body or for flow-control window to send data. Otherwise returns NULL. */
static const h2o_http2_stream_t *stuck_at(const h2o_http2_conn_t *http2, khiter_t place)
{
    const h2o_http2_stream_t *stream =
        kh_exist(http2->streams, place) ? kh_val(http2->streams, place) : NULL;

    return stream != NULL &&
                   (stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY || stream->_data.size > 0)
               ? stream
               : NULL;
}

bool guard_cut(struct loop_connection *connection, const char *reason)
{
    if (!guard_of(connection->socket)->past_preface || h2o_socket_is_writing(connection->socket)) {
        return false;
    }
    h2o_http2_conn_t *http2 = connection->socket->data;
    uint32_t stuck = 0;
    if (http2->state != H2O_HTTP2_CONN_STATE_OPEN) {
        return false;
    }
    for (khiter_t place = 0; place < kh_end(http2->streams); place++) {
        stuck += stuck_at(http2, place) != NULL;
    }
    if (stuck == 0 || stuck >= streams_open(http2)) {
        guard_streams_abort(http2, H2O_HTTP2_ERROR_ENHANCE_YOUR_CALM, reason);
        return true;
    }
    for (khiter_t place = 0; place < kh_end(http2->streams); place++) {
        const h2o_http2_stream_t *stream = stuck_at(http2, place);
        if (stream != NULL) {
            guard_streams_reset(http2, stream->stream_id,
                                stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY
                                    ? H2O_HTTP2_ERROR_REFUSED_STREAM
                                    : H2O_HTTP2_ERROR_ENHANCE_YOUR_CALM);
        }
    }
    return true;
}
