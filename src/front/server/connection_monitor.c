/* Periodically checks all connections of an event loop. To "cut" a connection is to abort it. Each
 * check:
 *
 * - measures the memory that each connection holds, and updates the memory budget;
 * - cuts the largest connections while the budget is far exceeded;
 * - cuts connections whose sockets are stuck, while all sockets hold more than the node has;
 * - cuts stalled connections, and closes idle ones;
 * - cuts slow clients if other requests wait for memory.
 *
 * The measurement reads libh2o's internal state of HTTP/2 streams, through a header from the
 * library's package.
 */
#include "front/server/connection_monitor.h"

#include "base/clock.h"
#include "base/number.h"
#include "core/watch/feed.h"
#include "front/grpc/front.h"
#include "front/http/h2o/guard.h"
#include "front/http/intake.h"
#include "front/http/websocket.h"
#include "front/loop/buffers.h"
#include "front/loop/tls_socket.h"
#include "front/server/handshake.h"
#include "front/server/socket_memory.h"
#include "runtime/log.h"

#include <h2o/http2_internal.h>

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <sys/socket.h>

/* The interval between two checks. With many connections a check takes longer, so the interval is
 * longer too. */
#define CHECK_MS         20
#define CHECK_MANY_MS    100
#define MANY_CONNECTIONS 1000
/* After a reload, one check verifies client certificates for at most this long. */
#define VERIFY_MS_MAX 5
/* Below this many bytes per second a connection is stalled, so an occasional PING does not count as
 * progress. */
#define MOVED_PER_S_MIN 1024
/* Once requests have waited PRESSED_MS for memory, clients slower than SLOW_BYTES_PER_S are cut. */
#define PRESSED_MS       1000
#define SLOW_BYTES_PER_S (64u << 10)
/* The most credit that a client can earn by reading faster than SLOW_BYTES_PER_S. The credit covers
 * pauses: TCP and HTTP/2 open their windows in steps, so even a steady reader seems to pause. */
#define LEAD_BYTES_MAX (4 * (uint64_t)SLOW_BYTES_PER_S)

/* Estimated memory of one request (libh2o's struct and pool, without the body), of one TLS
 * connection, and of one watch. */
#define REQUEST_BYTES 6144
#define TLS_BYTES     16384
#define WAITER_BYTES  512

/* ---- Measuring the memory that each connection holds ---- */

/* Returns the full size of the response, or 0 if it is unknown. The size includes the bytes that
 * were already sent, because the response is freed only as a whole. */
static size_t answer_bytes(const h2o_req_t *req)
{
    return req->res.status != 0 && req->res.content_length != SIZE_MAX ? req->res.content_length
                                                                       : 0;
}

/* Returns the memory of an HTTP/2 request's headers, which libh2o copies out of the input buffer.
 */
static size_t fields_bytes(const h2o_headers_t *fields)
{
    size_t bytes = fields->capacity * sizeof(h2o_header_t);

    for (size_t i = 0; i < fields->size; i++) {
        bytes += fields->entries[i].value.len;
    }
    return bytes;
}

static void measure_http2(struct loop_connection *connection, h2o_req_t *req)
{
    const h2o_http2_stream_t *stream = container_of(req, h2o_http2_stream_t, req);
    size_t unsent_bytes = 0;

    connection->held_bytes += REQUEST_BYTES + fields_bytes(&req->headers);
    if (stream->_req_body != NULL) {
        connection->held_bytes += stream->_req_body->size;
    }
    for (size_t i = 0; i < stream->_data.size; i++) {
        unsent_bytes += stream->_data.entries[i].len;
    }
    connection->answer_bytes += answer_bytes(req) > 0 ? answer_bytes(req) : unsent_bytes;
    connection->receiving |= stream->state == H2O_HTTP2_STREAM_STATE_RECV_HEADERS ||
                             stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY;
    connection->answering |= stream->_data.size > 0;
}

/* Measures the single request of an HTTP/1 connection. Its body is counted with the receive buffer,
 * where it stays. */
static void measure_http1(struct loop_connection *connection, const h2o_req_t *req)
{
    const h2o_buffer_t *input = connection->socket->input;
    const bool handled = req->processed_at.at.tv_sec != 0;

    connection->held_bytes += REQUEST_BYTES + (input->size > 0 ? input->capacity : 0);
    connection->answer_bytes += answer_bytes(req);
    connection->receiving |= !handled && input->size > 0;
    connection->answering |= handled && req->res.status != 0 && !connection->quiet;
    connection->waiting |= !handled && input->size == 0;
}

static int measure_request(h2o_req_t *req, void *)
{
    h2o_socket_t *socket = req->conn->callbacks->get_socket(req->conn);

    if (socket == NULL) {
        /* The request is being upgraded to HTTP/2, and is still counted with its HTTP/1 connection.
         */
        return 0;
    }
    if (req->version >= 0x200) {
        measure_http2(socket->on_close.data, req);
    } else {
        measure_http1(socket->on_close.data, req);
    }
    return 0;
}

/* Adds the memory that HTTP/2 connections hold outside of requests: incomplete input frames, and
 * frames that wait to be sent. */
static void measure_frames(const h2o_context_t *context)
{
    const h2o_linklist_t *anchor = &context->http2._conns;

    for (h2o_linklist_t *link = anchor->next; link != anchor; link = link->next) {
        const h2o_http2_conn_t *http2 = container_of(link, h2o_http2_conn_t, _conns);
        const h2o_buffer_t *sending = http2->_write.buf_in_flight;
        struct loop_connection *connection = http2->sock->on_close.data;
        connection->held_bytes += http2->sock->input->size + http2->_write.buf->size +
                                  (sending == NULL ? 0 : sending->size);
        connection->receiving |= http2->sock->input->size > 0;
        connection->answering |= sending != NULL;
    }
}

/* Returns the memory of watches that belongs to no particular loop. Only the first loop counts it;
 * the others get 0. */
static size_t other_bytes(const struct loop *loop)
{
    const struct front_server *server = loop->server;

    return loop == server->loops
               ? (size_t)server->waiters * WAITER_BYTES + feed_backlog_bytes(server->options.feed)
               : 0;
}

/* Updates the server's total of the memory of sockets. That memory counts against the limit of the
 * process, and not against the budget of requests: clients that pause must not make requests wait,
 * or lose their connections, while the node has room. */
static void sockets_publish(struct loop *loop)
{
    size_t bytes = 0;

    for (const struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        bytes += connection->cut ? 0 : connection->socket_memory.bytes;
    }
    loop->server->buffers.socket_bytes += bytes - loop->buffers.socket_bytes;
    loop->buffers.socket_bytes = bytes;
}

/* Replaces the loop's earlier charges to the memory budget by the amounts just measured, and
 * updates the server's totals. */
static void held_publish(struct loop *loop)
{
    struct front_server *server = loop->server;
    const size_t other = other_bytes(loop);
    size_t standing = 0, answers = 0, small = 0, largest = 0, largest_request = 0;

    for (const struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        if (!connection->cut) {
            const size_t bytes = connection->held_bytes + connection->answer_bytes;
            standing += connection->held_bytes;
            answers += connection->answer_bytes;
            small += reservation_small_bytes(server, connection->answer_bytes);
            largest = bytes > largest ? bytes : largest;
            largest_request =
                connection->held_bytes > largest_request ? connection->held_bytes : largest_request;
        }
    }
    const size_t before = loop->buffers.standing_bytes, now = standing + other;
    budget_force(server->budget, number_minus(now, before));
    budget_give(server->budget, number_minus(before, now));
    server->reservations.standing += now - before;
    budget_force(server->budget, number_minus(answers, loop->buffers.answer_bytes));
    budget_give(server->budget, number_minus(loop->buffers.answer_bytes, answers));
    server->reservations.granted += small - loop->buffers.small_bytes;
    server->buffers.held_bytes += standing + answers - loop->buffers.held_bytes;
    server->buffers.request_bytes += standing - loop->buffers.request_bytes;
    loop->buffers.request_bytes = standing;
    loop->buffers.standing_bytes = now;
    loop->buffers.answer_bytes = answers;
    loop->buffers.small_bytes = small;
    loop->buffers.held_bytes = standing + answers;
    loop->buffers.largest_bytes = largest;
    loop->buffers.largest_request_bytes = largest_request;
    loop->buffers.spare_bytes = loop->buffers.made_bytes = 0;
}

/* Measures each connection. Shared buffers (pinned_bytes) and reservations for bodies
 * (granted_bytes) are subtracted, because they are already charged to the budget. */
void connection_monitor_look(struct loop *loop, uint64_t now)
{
    const h2o_globalconf_t *config = loop->context.globalconf;
    struct loop_connection *connection;

    for (connection = loop->connections; connection != NULL; connection = connection->next) {
        connection->held_bytes = connection->answer_bytes = 0;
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
            connection->held_bytes += TLS_BYTES + tls_socket_unsent_bytes(connection->tls);
        }
    }
    config->http1.callbacks.foreach_request(&loop->context, measure_request, NULL);
    config->http2.callbacks.foreach_request(&loop->context, measure_request, NULL);
    measure_frames(&loop->context);
    for (connection = loop->connections; connection != NULL; connection = connection->next) {
        connection->held_bytes = number_minus(connection->held_bytes, connection->granted_bytes);
        if (connection->grpc == NULL) {
            connection->answer_bytes =
                number_minus(connection->answer_bytes, connection->pinned_bytes);
        }
        /* Do not blame a client for sending slowly while its body waits for the server's memory. */
        connection->receiving &= connection->n_bodies_waiting == 0;
        socket_memory_measure(connection, now);
    }
    sockets_publish(loop);
    held_publish(loop);
    loop->buffers.looked_ms = now;
}

/* ---- Detecting slow, stalled and idle clients ---- */

/* Samples how many bytes the connection has received, and how many its peer has acknowledged.
 * Returns false if the kernel does not report them. libh2o's counters are no use here, because it
 * hands a response to the kernel all at once. */
static bool mark_set(const struct loop_connection *connection, struct loop_connection_mark *mark,
                     uint64_t now)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    const bool tells =
        getsockopt(h2o_socket_get_fd(connection->socket), IPPROTO_TCP, TCP_INFO, &info, &size) ==
            0 &&
        size >= offsetof(struct tcp_info, tcpi_bytes_received) + sizeof(info.tcpi_bytes_received);

    *mark = (struct loop_connection_mark){now, info.tcpi_bytes_received, info.tcpi_bytes_acked};
    return tells;
}

struct slowness {
    bool sends, reads;
};

/* Takes a new sample into `mark`. Returns, for each direction, whether the client had data to
 * transfer but stayed below `bytes_per_s` since the previous sample. */
static struct slowness mark_move(const struct loop_connection *connection,
                                 struct loop_connection_mark *mark, uint64_t now,
                                 uint64_t bytes_per_s)
{
    const struct loop_connection_mark old = *mark;
    const uint64_t least = bytes_per_s * (now - old.ms) / 1000;
    const bool tells = mark_set(connection, mark, now);

    return (struct slowness){
        .sends = tells && connection->receiving && mark->received - old.received < least,
        .reads = tells && connection->answering && mark->taken - old.taken < least};
}

/* Updates sends_slowly and reads_slowly, by comparing the client's rate since the last call with
 * SLOW_BYTES_PER_S. */
static void update_slowness(struct loop_connection *connection, uint64_t now)
{
    const struct loop_connection_mark old = connection->pace_mark;
    const struct slowness slow =
        mark_move(connection, &connection->pace_mark, now, SLOW_BYTES_PER_S);
    const uint64_t taken = connection->lead_bytes + connection->pace_mark.taken - old.taken;
    const uint64_t due = SLOW_BYTES_PER_S * (now - old.ms) / 1000;

    connection->sends_slowly = slow.sends && connection->granted_bytes > 0;
    connection->reads_slowly = slow.reads && taken < due;
    connection->lead_bytes = number_min(number_minus(taken, due), LEAD_BYTES_MAX);
    if (connection->answering && !connection->reads_slowly) {
        connection->reading_ms = now;
    }
}

/* Returns whether the connection had data to transfer, but transferred almost none for
 * idle_timeout. Also updates its flags for slowness. */
static bool is_stalled(struct loop_connection *connection, uint64_t now)
{
    if (!connection->receiving && !connection->answering) {
        connection->busy_ms = 0;
        connection->sends_slowly = connection->reads_slowly = false;
        return false;
    }
    if (connection->busy_ms == 0) {
        connection->busy_ms = now;
        mark_set(connection, &connection->stall_mark, now);
        connection->pace_mark = connection->stall_mark;
    }
    if (now - connection->pace_mark.ms >= PRESSED_MS) {
        update_slowness(connection, now);
    }
    if (now - connection->stall_mark.ms < connection->loop->server->options.idle_timeout_ms) {
        return false;
    }
    const struct slowness stalled =
        mark_move(connection, &connection->stall_mark, now, MOVED_PER_S_MIN);
    return stalled.sends || stalled.reads;
}

/* Whether the connection waited for an HTTP/1 request during the whole idle timeout. libh2o's own
 * timeout also runs while a body arrives, and would end an upload that makes progress. */
static bool is_idle(struct loop_connection *connection, uint64_t now)
{
    size_t written = connection->socket->bytes_written;

    if (!connection->waiting || written != connection->written_mark ||
        connection->waiting_ms == 0) {
        connection->written_mark = written;
        connection->waiting_ms = now;
    }
    return connection->waiting && h2o_socket_is_reading(connection->socket) &&
           now - connection->waiting_ms >= front_server_keepalive_ms(connection->loop->server);
}

/* ---- Aborting connections ---- */

static void connection_shut(struct loop_connection *connection)
{
    socket_memory_drop_at_close(connection);
    loop_connection_cut(connection);
    intake_abandon(connection);
}

static void connection_abort(struct loop_connection *connection, const char *reason)
{
    buffers_tell_cut(connection, reason);
    connection_shut(connection);
}

/* Aborts the connection, or only those of its HTTP/2 streams that wait for the client. */
static void connection_cut(struct loop_connection *connection, const char *reason)
{
    if (guard_cut(connection, reason)) {
        connection->sends_slowly = connection->reads_slowly = false;
        return;
    }
    connection_abort(connection, reason);
}

/* Aborts connections whose sockets are stuck, the newest first, while all sockets together hold
 * more memory than the node has for them. */
static void stuck_cut(struct loop *loop)
{
    const struct front_server *server = loop->server;
    const size_t excess =
        number_minus(server->buffers.socket_bytes, server->buffers.socket_bytes_max);
    size_t freed = 0;

    for (struct loop_connection *connection = loop->connections, *next;
         connection != NULL && freed < excess; connection = next) {
        next = connection->next;
        if (!connection->cut && connection->socket_memory.is_stuck) {
            freed += connection->socket_memory.bytes;
            connection_abort(connection, "sockets hold more memory than memory_bytes leaves, and "
                                         "this one's data does not move");
        }
    }
    if (freed > 0) {
        sockets_publish(loop);
    }
}

/* Aborts the connections whose client certificate is no longer valid. They carry no data meanwhile,
 * so those that this call does not reach can wait for the next. */
static void distrusted_cut(struct loop *loop)
{
    const uint64_t until_ms = clock_now_ms() + VERIFY_MS_MAX;
    size_t n = 0;

    for (struct loop_connection *connection = loop->connections, *next; connection != NULL;
         connection = next) {
        next = connection->next;
        if (connection->cut || connection->certificate == NULL || connection->tls == NULL) {
            continue;
        }
        if (!tls_socket_is_trusted(connection->tls)) {
            connection_shut(connection);
            n++;
        }
        if (clock_now_ms() >= until_ms) {
            break;
        }
    }
    if (n > 0) {
        log_info("connections closed: their certificate is revoked, expired or without authority",
                 LOG_U64("connections", n));
    }
}

enum excess { EXCESS_NONE, EXCESS_REQUESTS, EXCESS_ANSWERS };

/* Returns whether the used budget, less `ignored_bytes`, exceeds the limit by over a quarter, while
 * connections hold over half of the limit. Responses that reserve their memory first never cause
 * such an excess. */
static bool is_overdrawn(const struct front_server *server, size_t ignored_bytes)
{
    const size_t most = buffers_held_bytes_max(server);

    return server->buffers.held_bytes > most / 2 &&
           number_minus(budget_used(server->budget), ignored_bytes) > most + most / 4;
}

/* Returns which kind of memory is far over its limit: that of requests, that of responses, or
 * neither. Requests and the first bytes of bodies arrive without a reservation, even when responses
 * fill the budget, so they have a separate limit. Small responses make no reservation either, and
 * so can overdraw the budget. */
static enum excess excess_find(const struct front_server *server)
{
    const size_t request_bytes = server->buffers.request_bytes;

    if (request_bytes > buffers_held_bytes_max(server)) {
        return EXCESS_REQUESTS;
    }
    return is_overdrawn(server, request_bytes) ? EXCESS_ANSWERS : EXCESS_NONE;
}

/* Returns the connection's contribution to the excess. Its responses do not count for
 * EXCESS_REQUESTS, so that it is not cut because others have sent too many requests. */
static size_t blamed_bytes(const struct loop_connection *connection, enum excess excess)
{
    return connection->held_bytes + (excess == EXCESS_ANSWERS ? connection->answer_bytes : 0);
}

static size_t blamed_bytes_max(const struct loop *loop, enum excess excess)
{
    return excess == EXCESS_ANSWERS ? loop->buffers.largest_bytes
                                    : loop->buffers.largest_request_bytes;
}

/* Returns whether this loop should cut its largest connection. It should not if another loop has
 * one of over twice the size, because that loop will cut it. */
static bool has_largest(const struct loop *loop, enum excess excess)
{
    const struct front_server *server = loop->server;

    for (size_t i = 0; i < server->options.loops; i++) {
        if (blamed_bytes_max(&server->loops[i], excess) / 2 > blamed_bytes_max(loop, excess)) {
            return false;
        }
    }
    return blamed_bytes_max(loop, excess) > 0;
}

static void largest_cut(struct loop *loop)
{
    enum excess excess;

    while ((excess = excess_find(loop->server)) != EXCESS_NONE && has_largest(loop, excess)) {
        struct loop_connection *connection = loop->connections;
        while (connection->cut ||
               blamed_bytes(connection, excess) != blamed_bytes_max(loop, excess)) {
            connection = connection->next;
        }
        connection_cut(connection,
                       "connections hold more than buffers_bytes_max, and this one holds the most");
        if (connection->cut) {
            held_publish(loop);
        } else {
            /* Only some streams were reset, so measure again. */
            connection_monitor_look(loop, loop->buffers.looked_ms);
        }
    }
}

/* Returns the slow sender that holds the most memory, or NULL. With `readers`, slow readers are
 * candidates too. */
static struct loop_connection *slow_find(const struct loop *loop, bool readers)
{
    struct loop_connection *found = NULL;

    for (struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        if (!connection->cut &&
            (connection->sends_slowly || (readers && connection->reads_slowly)) &&
            (found == NULL || buffers_weight_of(connection) > buffers_weight_of(found))) {
            found = connection;
        }
    }
    return found;
}

/* Cuts slow clients, largest first, once requests have waited for memory or the budget has been
 * overdrawn for PRESSED_MS. */
static void slow_cut(struct loop *loop, uint64_t now)
{
    const struct front_server *server = loop->server;
    const bool was_refused = server->buffers.refused_ms + PRESSED_MS > now;
    const size_t wanted = budget_wanted(server->budget) + was_refused + is_overdrawn(server, 0);
    const size_t all = wanted + budget_wanted(server->reservations.bodies);
    struct loop_connection *connection;

    if (all == 0 || loop->buffers.pressed_ms == 0) {
        loop->buffers.pressed_ms = all == 0 ? 0 : now;
        return;
    }
    for (size_t freed = 0; freed < all && now - loop->buffers.pressed_ms >= PRESSED_MS &&
                           (connection = slow_find(loop, wanted > 0)) != NULL;) {
        freed += buffers_weight_of(connection);
        connection_cut(connection, "requests wait for memory (buffers_bytes_max), and this client "
                                   "sends or reads too slowly");
    }
}

void connection_monitor_check(struct loop *loop)
{
    uint64_t now = clock_now_ms();
    size_t n = 0;

    if (now < loop->buffers.check_ms) {
        return;
    }
    distrusted_cut(loop);
    connection_monitor_look(loop, now);
    largest_cut(loop);
    stuck_cut(loop);
    for (struct loop_connection *connection = loop->connections, *next; connection != NULL;
         connection = next) {
        n++;
        next = connection->next;
        if (!connection->cut && is_stalled(connection, now)) {
            connection_cut(connection, "it sent or received almost nothing for idle_timeout");
        } else if (is_idle(connection, now)) {
            /* Report the end of input, so that libh2o closes the idle connection without reading
             * another request. */
            connection->socket->_cb.read(connection->socket, h2o_socket_error_closed);
        }
    }
    slow_cut(loop, now);
    guard_turn(loop);
    loop->buffers.check_ms = now + (n < MANY_CONNECTIONS ? CHECK_MS : CHECK_MANY_MS);
}
