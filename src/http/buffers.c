/* See buffers.h. Reads libh2o's internal state of HTTP/2 streams, by a header of the library's
 * package. */
#include "http/buffers.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/metrics.h"
#include "grpc/front.h"
#include "http/h2o/tls_socket.h"
#include "http/handshake.h"
#include "http/websocket.h"

#include <h2o/http2_internal.h>

#include <assert.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <sys/socket.h>

/* Time between two checks. With many connections a check takes longer, so that they come less
 * often. */
#define CHECK_MS         20
#define CHECK_MANY_MS    100
#define LOOK_AGAIN_MS    2 /* If an answer finds no room */
#define MANY_CONNECTIONS 1000
#define MOVED_PER_S_MIN  1024 /* Bytes. An occasional PING is no progress */
#define PRESSED_WAIT_MS  1000 /* If answers find no room, slower ones are ended */
#define REQUEST_BYTES    6144 /* Estimate for a request without its body: libh2o's struct and pool */
#define CUT_WARN_MS      60000

struct held {
    size_t bytes;
    bool receiving, answering, waiting;
};

/* For a request over HTTP/2, where the fields are copies. */
static size_t fields_bytes(const h2o_headers_t *fields)
{
    size_t bytes = fields->capacity * sizeof(h2o_header_t);

    for (size_t i = 0; i < fields->size; i++) {
        bytes += fields->entries[i].value.len;
    }
    return bytes;
}

static struct held held_http2(h2o_req_t *req)
{
    const h2o_http2_stream_t *stream = H2O_STRUCT_FROM_MEMBER(h2o_http2_stream_t, req, req);
    struct held held = {.bytes = REQUEST_BYTES + fields_bytes(&req->headers),
                        .receiving = stream->state == H2O_HTTP2_STREAM_STATE_RECV_HEADERS ||
                                     stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY,
                        .answering = stream->_data.size > 0};

    if (stream->_req_body != NULL) {
        held.bytes += stream->_req_body->size;
    }
    if (req->res.status != 0 && req->res.content_length != SIZE_MAX) {
        held.bytes += req->res.content_length; /* The part that has left is freed with the rest */
        return held;
    }
    for (size_t i = 0; i < stream->_data.size; i++) {
        held.bytes += stream->_data.entries[i].len;
    }
    return held;
}

/* An HTTP/1 connection has one request at a time. Its body stays in the receive buffer. */
static struct held held_http1(const h2o_req_t *req, const h2o_socket_t *socket)
{
    const struct connection *connection = socket->on_close.data;
    bool handled = req->processed_at.at.tv_sec != 0;
    struct held held = {.bytes = REQUEST_BYTES + socket->input->size,
                        .receiving = !handled && socket->input->size > 0,
                        .answering = handled && req->res.status != 0 && !connection->quiet,
                        .waiting = !handled && socket->input->size == 0};

    if (req->res.status != 0 && req->res.content_length != SIZE_MAX) {
        held.bytes += req->res.content_length;
    } else if (held.answering) {
        held.bytes += connection->part_bytes;
    }
    return held;
}

static int request_look(h2o_req_t *req, void *unused)
{
    h2o_socket_t *socket = req->conn->callbacks->get_socket(req->conn);
    bool is_http2 = req->version >= 0x200;
    struct connection *connection;
    struct held held;

    (void)unused;
    if (socket == NULL) { /* Being upgraded; it still belongs to the HTTP/1 connection */
        return 0;
    }
    connection = socket->on_close.data;
    held = is_http2 ? held_http2(req) : held_http1(req, socket);
    connection->held_bytes += held.bytes;
    connection->receiving |= held.receiving;
    connection->answering |= held.answering;
    connection->waiting |= held.waiting;
    return 0;
}

/* Adds what HTTP/2 connections hold outside of requests: input that the guard holds back until it
 * is complete, and frames that wait to be sent. */
static void look_at_frames(const h2o_context_t *context)
{
    const h2o_linklist_t *anchor = &context->http2._conns;

    for (h2o_linklist_t *link = anchor->next; link != anchor; link = link->next) {
        const h2o_http2_conn_t *http2 = H2O_STRUCT_FROM_MEMBER(h2o_http2_conn_t, _conns, link);
        const h2o_buffer_t *sending = http2->_write.buf_in_flight;
        struct connection *connection = http2->sock->on_close.data;
        connection->held_bytes += http2->sock->input->size + http2->_write.buf->size +
                                  (sending == NULL ? 0 : sending->size);
        connection->receiving |= http2->sock->input->size > 0;
        connection->answering |= sending != NULL;
    }
}

void buffers_tell_cut(struct connection *connection, const char *reason)
{
    struct loop *loop = connection->loop;
    uint64_t now = clock_now_ms();

    connection->cut = true;
    metrics_add(METRIC_CONNECTIONS_CUT, 1);
    if (loop->buffers.warned_ms != 0 && now - loop->buffers.warned_ms < CUT_WARN_MS) {
        return;
    }
    loop->buffers.warned_ms = now;
    log_warning("a connection was cut", LOG_TEXT("reason", reason),
                LOG_U64("held_bytes", connection->held_bytes));
}

static void connection_cut(struct connection *connection, const char *reason)
{
    buffers_tell_cut(connection, reason);
    shutdown(h2o_socket_get_fd(connection->socket), SHUT_RDWR);
}

/* Reads how many bytes the connection has received, and how many its peer has acknowledged. Returns
 * false if the kernel does not tell. libh2o cannot know: it hands an answer to the kernel all at
 * once. */
static bool connection_moved(const struct connection *connection, uint64_t *ret_received,
                             uint64_t *ret_taken)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);

    if (getsockopt(h2o_socket_get_fd(connection->socket), IPPROTO_TCP, TCP_INFO, &info, &size) !=
            0 ||
        size < offsetof(struct tcp_info, tcpi_bytes_received) + sizeof(info.tcpi_bytes_received)) {
        return false;
    }
    *ret_received = info.tcpi_bytes_received;
    *ret_taken = info.tcpi_bytes_acked;
    return true;
}

static void connection_mark(struct connection *connection, uint64_t now)
{
    connection->marked_ms = now;
    connection->can_mark =
        connection_moved(connection, &connection->received_mark, &connection->taken_mark);
}

/* Whether the connection moved almost nothing during the idle timeout. */
static bool is_stalled(struct connection *connection, uint64_t now)
{
    uint64_t received, taken, least, elapsed_ms;
    bool stalled;

    if (!connection->receiving && !connection->answering) {
        connection->busy_ms = 0;
        return false;
    }
    if (connection->busy_ms == 0) {
        connection->busy_ms = now;
        connection_mark(connection, now);
    }
    elapsed_ms = now - connection->marked_ms;
    if (elapsed_ms < connection->loop->server->options.idle_timeout_ms) {
        return false;
    }
    least = MOVED_PER_S_MIN * elapsed_ms / 1000;
    stalled = connection->can_mark && connection_moved(connection, &received, &taken) &&
              ((connection->receiving && received - connection->received_mark < least) ||
               (connection->answering && taken - connection->taken_mark < least));
    connection_mark(connection, now);
    return stalled;
}

/* Whether the connection waited for an HTTP/1 request during the whole idle timeout. libh2o's own
 * timeout also runs while a body arrives, and would end an upload that makes progress. */
static bool is_idle(struct connection *connection, uint64_t now)
{
    size_t written = connection->socket->bytes_written;

    if (!connection->waiting || written != connection->written_mark ||
        connection->waiting_ms == 0) {
        connection->written_mark = written;
        connection->waiting_ms = now;
    }
    return connection->waiting && h2o_socket_is_reading(connection->socket) &&
           now - connection->waiting_ms >= connection->loop->server->options.idle_timeout_ms;
}

/* There is always room for two bodies of the largest size. */
static uint64_t budget_of(const struct loop *loop)
{
    uint64_t share = loop->server->options.buffers_bytes_max / loop->server->n_loops;
    uint64_t least = 2 * (uint64_t)loop->server->config.max_request_entity_size;

    return share > least ? share : least;
}

/* Returns the connection that holds the most and is not being closed yet. `slow`: only one that has
 * been taking answers for some time. */
static struct connection *largest(const struct loop *loop, bool slow, uint64_t now)
{
    struct connection *found = NULL;

    for (struct connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        if (connection->cut ||
            (slow && (!connection->answering || now - connection->busy_ms < PRESSED_WAIT_MS))) {
            continue;
        }
        if (found == NULL || connection->held_bytes + (slow ? connection->pinned_bytes : 0) >
                                 found->held_bytes + (slow ? found->pinned_bytes : 0)) {
            found = connection;
        }
    }
    return found;
}

static void make_room(struct loop *loop, uint64_t now)
{
    struct connection *connection;

    while (loop->buffers.held_bytes > budget_of(loop) &&
           (connection = largest(loop, false, now)) != NULL) {
        connection_cut(connection,
                       "connections hold more than buffers_bytes_max, and this one holds the most");
        loop->buffers.held_bytes -= connection->held_bytes;
    }
    if (loop->buffers.refused && (connection = largest(loop, true, now)) != NULL) {
        connection_cut(connection,
                       "buffers_bytes_max leaves no room for answers, and this client reads its "
                       "own too slowly");
    }
    loop->buffers.refused = false;
}

/* Measures what all connections hold now. */
static void connections_look(struct loop *loop, uint64_t now)
{
    const h2o_globalconf_t *config = loop->context.globalconf;
    struct connection *connection;

    for (connection = loop->connections; connection != NULL; connection = connection->next) {
        connection->held_bytes = 0;
        connection->receiving = connection->answering = false;
        connection->waiting = connection->unknown;
        if (connection->grpc != NULL) {
            grpc_look(connection, now);
        } else if (connection->websocket != NULL) {
            websocket_look(connection, now);
        } else if (connection->handshake != NULL) {
            handshake_look(connection, now);
        }
        if (connection->tls != NULL) {
            connection->held_bytes += tls_socket_unsent_bytes(connection->tls);
        }
    }
    config->http1.callbacks.foreach_request(&loop->context, request_look, NULL);
    config->http2.callbacks.foreach_request(&loop->context, request_look, NULL);
    look_at_frames(&loop->context);
    loop->buffers.held_bytes = 0;
    for (connection = loop->connections; connection != NULL; connection = connection->next) {
        if (connection->grpc == NULL) {
            assert(connection->held_bytes >= connection->pinned_bytes);
            connection->held_bytes -= connection->pinned_bytes;
        }
        loop->buffers.held_bytes += connection->cut ? 0 : connection->held_bytes;
    }
    loop->buffers.made_bytes = 0;
    loop->buffers.looked_ms = now;
}

void buffers_check(struct loop *loop)
{
    uint64_t now = clock_now_ms();
    size_t n = 0;

    if (now < loop->buffers.check_ms) {
        return;
    }
    connections_look(loop, now);
    for (struct connection *connection = loop->connections, *next; connection != NULL;
         connection = next) {
        n++;
        next = connection->next;
        if (!connection->cut && is_stalled(connection, now)) {
            connection_cut(connection, "it sent or received almost nothing for idle_timeout");
            loop->buffers.held_bytes -= connection->held_bytes;
        } else if (is_idle(connection, now)) {
            /* libh2o closes it as if the peer had done so, and does not look for another
             * request. */
            connection->socket->_cb.read(connection->socket, h2o_socket_error_closed);
        }
    }
    make_room(loop, now);
    loop->buffers.check_ms = now + (n < MANY_CONNECTIONS ? CHECK_MS : CHECK_MANY_MS);
}

static bool has_room(const struct loop *loop, size_t bytes)
{
    uint64_t held = loop->buffers.held_bytes + loop->buffers.made_bytes;

    return held == 0 || held + bytes <= budget_of(loop);
}

bool buffers_admit(struct loop *loop, size_t bytes)
{
    uint64_t now;

    /* Most of the earlier answers may have left since the last check. */
    if (!has_room(loop, bytes) &&
        (now = clock_now_ms()) - loop->buffers.looked_ms >= LOOK_AGAIN_MS) {
        connections_look(loop, now);
    }
    if (!has_room(loop, bytes)) {
        loop->buffers.refused = true;
        return false;
    }
    loop->buffers.made_bytes += bytes;
    return true;
}

/* They take half of the room that is left, and always get a little. */
bool buffers_stream_admit(struct loop *loop)
{
    if (loop->buffers.made_bytes < BUFFERS_LARGE_BYTES ||
        loop->buffers.held_bytes + 2 * loop->buffers.made_bytes < budget_of(loop)) {
        return true;
    }
    loop->buffers.check_ms = 0; /* At the end of this turn, when the kernel has taken its part */
    return false;
}

void buffers_stream_count(struct loop *loop, size_t bytes)
{
    loop->buffers.made_bytes += bytes;
}
