/* Relays a plain HTTP/2 request from a gRPC connection to this process's own HTTP/1.1 server.
 * relay.h explains why.
 *
 * - The request is rewritten as HTTP/1.1 into stream->in.text, and sent over a socket pair. The
 *   client's flow-control window opens whenever that buffer is empty again.
 * - The response is parsed, and passed on as HTTP/2. It comes from this process, so its syntax is
 *   trusted.
 *
 * A malformed request gets status 400 or 431. A lack of memory or connections gives 503. If the
 * response has already begun, a failure resets the stream.
 */
#include "front/grpc/relay.h"

#include "front/grpc/frames.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

/* Size limit of a request's path and headers. A larger request gets status 431. */
#define HEAD_BYTES_MAX (64u << 10)
/* The most headers in a response. With more, the request fails with status 503. */
#define FIELDS_MAX 64
#define READ_BYTES (32u << 10)
/* The size of one read, and so the most that a stream buffers, while is_short_of_memory() is true.
 */
#define SHORT_READ_BYTES 1024

struct relay {
    h2o_socket_t *socket;
    bool sends_chunks;
    uint64_t to_send; /* Remaining bytes of a request body with Content-Length */
    bool is_head;
    enum { READS_HEAD, READS_BODY, READS_CHUNKS } stage;
    uint64_t to_read;  /* Remaining bytes of the response body or of its chunk */
    struct text lines; /* Collects the response headers, or a chunk's size line */
};

/* Ends the request with this HTTP status. If the response has already begun, the stream is reset
 * instead. */
static void fail(struct grpc_stream *stream, int status, const char *text)
{
    if (!stream->ended) {
        stream->http_status = status;
        grpc_end(&stream->call, status == 503 ? GRPC_UNAVAILABLE : GRPC_INVALID_ARGUMENT, text);
    }
}

/* Whether this is a hop-by-hop header, which applies to one connection only and is not relayed. */
static bool is_hop_by_hop(h2o_iovec_t name)
{
    return h2o_contains_token(
        H2O_STRLIT("connection,keep-alive,transfer-encoding,upgrade,expect,te"), name.base,
        name.len, ',');
}

static void window_open(struct grpc_stream *stream)
{
    grpc_stream_window_open(stream);
    grpc_session_wake(stream->session);
}

/* ---- Passing the HTTP/1.1 response on to the HTTP/2 client ---- */

/* Parses the HTTP/1.1 status line and headers in relay->lines, and submits them as the HTTP/2
 * response. Returns whether a body follows. */
static bool forward_response_head(struct grpc_stream *stream)
{
    struct relay *relay = stream->relay;
    char *status = relay->lines.bytes + strlen("HTTP/1.1 ");
    nghttp2_nv fields[FIELDS_MAX] = {
        {(uint8_t *)(uintptr_t) ":status", (uint8_t *)status, 7, 3, 0}};
    size_t n = 1;

    relay->stage = READS_BODY;
    for (char *line = strchr(status, '\n') + 1; *line != '\r'; line = strchr(line, '\n') + 1) {
        const h2o_iovec_t name = h2o_iovec_init(line, strcspn(line, ":"));
        char *value = line + name.len + strlen(": ");
        h2o_strtolower(name.base, name.len);
        if (h2o_memis(name.base, name.len, H2O_STRLIT("transfer-encoding"))) {
            relay->stage = READS_CHUNKS;
        } else if (h2o_memis(name.base, name.len, H2O_STRLIT("content-length"))) {
            relay->to_read = strtoull(value, NULL, 10);
        }
        if (n == FIELDS_MAX) {
            fail(stream, 503, "the response has too many headers");
            return false;
        }
        if (!is_hop_by_hop(name)) {
            fields[n++] =
                (nghttp2_nv){(uint8_t *)line, (uint8_t *)value, name.len, strcspn(value, "\r"), 0};
        }
    }
    frames_answer_with(stream, fields, n);
    return !relay->is_head && (relay->stage == READS_CHUNKS || relay->to_read > 0);
}

/* Handles a complete line of the response: a header line, or a line of the chunked encoding.
 * Returns whether more of the response follows. */
static bool line_handle(struct grpc_stream *stream)
{
    struct relay *relay = stream->relay;
    struct text *lines = &relay->lines;
    const size_t n = lines->n;

    lines->bytes[n - 1] = '\0';
    if (relay->stage == READS_CHUNKS) {
        lines->n = 0;
        relay->to_read = strtoull(lines->bytes, NULL, 16);
        /* The empty line after a chunk is not the end of the body. */
        return relay->to_read > 0 || lines->bytes[0] == '\r';
    }
    if (n < 3 || lines->bytes[n - 3] != '\n') {
        lines->bytes[n - 1] = '\n';
        return true;
    }
    lines->n = 0;
    return forward_response_head(stream);
}

/* Parses the next bytes of the HTTP/1.1 response, and passes its headers and body on to the stream.
 * Ends the stream when the response is complete. */
static void response_take(struct grpc_stream *stream, const char *bytes, size_t n)
{
    struct relay *relay = stream->relay;

    for (size_t taken; n > 0 && !stream->ended; bytes += taken, n -= taken) {
        bool goes_on = true;
        if (relay->to_read > 0) {
            taken = n < relay->to_read ? n : (size_t)relay->to_read;
            grpc_stream_put(stream, bytes, taken);
            relay->to_read -= taken;
            goes_on = relay->to_read > 0 || relay->stage == READS_CHUNKS;
        } else {
            const char *end = memchr(bytes, '\n', n);
            taken = end != NULL ? (size_t)(end + 1 - bytes) : n;
            text_add(&relay->lines, bytes, taken);
            if (relay->lines.failed) {
                fail(stream, 503, "out of memory");
            } else if (end != NULL) {
                goes_on = line_handle(stream);
            }
        }
        if (!goes_on) {
            grpc_end(&stream->call, GRPC_OK, NULL);
            window_open(stream);
        }
    }
}

/* Whether the memory budget is used up, and the connection already has enough data to send.
 * Relaying copies a response that the HTTP/1.1 server already holds in memory. Large copies for
 * many streams would then exceed the budget. */
static bool is_short_of_memory(const struct grpc_stream *stream)
{
    const struct budget *budget = stream->call.loop->server->budget;

    return stream->session->unsent_bytes >= READ_BYTES && budget_used(budget) >= budget_max(budget);
}

static void on_readable(h2o_socket_t *socket, const char *)
{
    struct grpc_stream *stream = socket->data;
    char bytes[READ_BYTES];
    const bool is_short = is_short_of_memory(stream);

    /* An error of libh2o is ignored, because recv() below reports it too. */
    if (is_short && grpc_stream_unsent(stream) > 0) {
        /* Have on_sent() resume reading the response once the stream's buffered output has been
         * sent to the client. */
        stream->wants_room = true;
        h2o_socket_read_stop(socket);
        return;
    }
    const ssize_t n = recv(h2o_socket_get_fd(socket), bytes,
                           is_short ? SHORT_READ_BYTES : READ_BYTES, MSG_DONTWAIT);
    if (n > 0) {
        response_take(stream, bytes, (size_t)n);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        fail(stream, 503, "the request was cut off");
    }
    if (stream->ended || !grpc_has_room(&stream->call)) {
        h2o_socket_read_stop(socket);
    }
}

static void on_sent(struct grpc_call *call)
{
    if (grpc_has_room(call)) {
        h2o_socket_read_start(grpc_stream_of(call)->relay->socket, on_readable);
    }
}

static void on_closed(struct grpc_call *call)
{
    struct relay *relay = grpc_stream_of(call)->relay;

    h2o_socket_close(relay->socket);
    atomic_fetch_sub_explicit(&call->loop->server->connections, 1, memory_order_relaxed);
    free(relay->lines.bytes);
    free(relay);
}

/* ---- Rewriting the HTTP/2 request as HTTP/1.1, and sending it ---- */

static void on_writable(h2o_socket_t *socket, const char *error);

static void request_send(struct grpc_stream *stream)
{
    h2o_socket_t *socket = stream->relay->socket;
    struct text *text = &stream->in.text;

    if (text->failed) {
        fail(stream, 503, "out of memory");
    }
    if (stream->ended || text->n == 0 || socket->_cb.write != NULL) {
        return;
    }
    const ssize_t sent =
        send(h2o_socket_get_fd(socket), text->bytes, text->n, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        return; /* on_readable() will see an error response, or the closed socket */
    }
    if (sent > 0) {
        text->n -= (size_t)sent;
        memmove(text->bytes, text->bytes + sent, text->n);
    }
    if (text->n > 0) {
        h2o_socket_notify_write(socket, on_writable);
        return;
    }
    window_open(stream);
}

static void on_writable(h2o_socket_t *socket, const char *)
{
    /* An error of libh2o is ignored, because send() reports it too. */
    request_send(socket->data);
}

void relay_path_add(struct grpc_stream *stream, h2o_iovec_t path)
{
    stream->session->head.is_malformed |=
        path.len == 0 || !nghttp2_check_path((const uint8_t *)path.base, path.len);
    text_add_string(&stream->in.text, " ");
    text_add(&stream->in.text, path.base, path.len);
    text_add_string(&stream->in.text, " HTTP/1.1\r\nconnection: close\r\n");
}

static void field_write(struct grpc_stream *stream, h2o_iovec_t name, h2o_iovec_t value)
{
    struct text *text = &stream->in.text;

    stream->session->head.is_malformed |=
        !nghttp2_check_header_name((const uint8_t *)name.base, name.len) ||
        !nghttp2_check_header_value((const uint8_t *)value.base, value.len);
    if (text->n <= HEAD_BYTES_MAX) {
        text_add(text, name.base, name.len);
        text_add_string(text, ": ");
        text_add(text, value.base, value.len);
        text_add_string(text, "\r\n");
    }
    grpc_stream_count(stream);
}

/* Whether this header is a Host that repeats :authority. Any other Host is relayed beside the one
 * that :authority becomes, so the HTTP/1.1 server refuses the request. */
static bool repeats_authority(const struct session_request_head *head, h2o_iovec_t name,
                              h2o_iovec_t value)
{
    return h2o_memis(name.base, name.len, H2O_STRLIT("host")) && value.len > 0 &&
           value.len == strlen(head->authority) &&
           strncasecmp(value.base, head->authority, value.len) == 0;
}

void relay_field_add(struct grpc_stream *stream, h2o_iovec_t name, h2o_iovec_t value)
{
    struct session_request_head *head = &stream->session->head;

    if (h2o_memis(name.base, name.len, H2O_STRLIT("content-length"))) {
        head->length = h2o_strtosize(value.base, value.len);
        head->is_malformed |= head->has_length || head->length == SIZE_MAX;
        head->has_length = true;
    }
    /* Forward the header unless it is a hop-by-hop header, a Host that repeats :authority, or a
     * cookie. This server reads cookies only when it opens a WebSocket, which a relayed request
     * cannot do. An HTTP/2 client may also send each cookie as a header of its own, which could
     * exceed the HTTP/1.1 server's limit on the number of headers. */
    if (!is_hop_by_hop(name) && !h2o_memis(name.base, name.len, H2O_STRLIT("cookie")) &&
        !repeats_authority(head, name, value)) {
        field_write(stream, name, value);
    }
}

/* Completes the HTTP/1.1 request head: inserts the method before the path, and appends the empty
 * line after the headers. */
static void head_complete(struct grpc_stream *stream, bool sends_chunks)
{
    const char *verb = stream->session->head.verb;
    struct text *text = &stream->in.text;
    const size_t n = strlen(verb);

    text_add_string(text, sends_chunks ? "transfer-encoding: chunked\r\n\r\n" : "\r\n");
    if (text_room(text, n) != NULL) {
        memmove(text->bytes + n, text->bytes, text->n);
        memcpy(text->bytes, verb, n);
        text->n += n;
    }
}

/* Creates a socket pair, hands one end to the HTTP/1.1 server, and returns the other end. Returns
 * NULL if there is no room for another connection. */
static h2o_socket_t *sockets_open(const struct grpc_session *session)
{
    struct loop *loop = session->front->loop;
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0) {
        return NULL;
    }
    if (!session->front->adopt(session->connection, fds[1])) {
        close(fds[0]);
        return NULL;
    }
    atomic_fetch_add_explicit(&loop->server->connections, 1, memory_order_relaxed);
    return h2o_evloop_socket_create(loop->context.loop, fds[0], H2O_SOCKET_FLAG_DONT_READ);
}

void relay_begin(struct grpc_stream *stream, bool has_body)
{
    /* The request counts as a unary call, so that it may still finish during a shutdown. */
    static const struct grpc_method method = {.unary = true, .sent = on_sent, .closed = on_closed};
    const struct session_request_head *head = &stream->session->head;

    stream->begun = stream->is_http = true;
    if (head->authority[0] != '\0') {
        field_write(stream, h2o_iovec_init(H2O_STRLIT("host")),
                    h2o_iovec_init(head->authority, strlen(head->authority)));
    }
    if (head->is_malformed || (!has_body && head->length > 0) ||
        !nghttp2_check_method((const uint8_t *)head->verb, strlen(head->verb))) {
        fail(stream, 400, "the request has a malformed method, path or header");
        return;
    }
    if (stream->in.text.n > HEAD_BYTES_MAX) {
        fail(stream, 431, "the headers are too large");
        return;
    }
    struct relay *relay = malloc(sizeof(*relay));
    h2o_socket_t *socket = NULL;
    if (relay != NULL) {
        socket = sockets_open(stream->session);
    }
    if (socket == NULL) {
        free(relay);
        fail(stream, 503, "too many connections are open (connections_max)");
        return;
    }
    *relay = (struct relay){.socket = socket,
                            .sends_chunks = has_body && !head->has_length,
                            .to_send = head->length,
                            .is_head = strcmp(head->verb, "HEAD") == 0};
    stream->relay = relay;
    stream->call.method = &method;
    socket->data = stream;
    h2o_socket_read_start(socket, on_readable);
    head_complete(stream, relay->sends_chunks);
    request_send(stream);
    grpc_stream_count(stream);
}

void relay_receive(struct grpc_stream *stream, const uint8_t *bytes, size_t n)
{
    struct relay *relay = stream->relay;
    struct text *text = &stream->in.text;
    char line[32] = "";

    nghttp2_session_consume_connection(stream->session->http2, n);
    if (!relay->sends_chunks && n > relay->to_send) {
        fail(stream, 400, "the body is longer than Content-Length");
    }
    stream->withheld += n;
    if (stream->ended || n == 0) {
        /* Discard the rest of a refused request's body instead of resetting the stream. After a
         * reset, curl would not show the error response. */
        window_open(stream);
        return;
    }
    if (relay->sends_chunks) {
        snprintf(line, sizeof(line), "%zx\r\n", n);
    } else {
        relay->to_send -= n;
    }
    text_add_string(text, line);
    text_add(text, (const char *)bytes, n);
    text_add_string(text, relay->sends_chunks ? "\r\n" : "");
    request_send(stream);
    grpc_stream_count(stream);
}

void relay_finish(struct grpc_stream *stream)
{
    stream->input_ended = true;
    if (stream->relay->to_send > 0) {
        fail(stream, 400, "the body is shorter than Content-Length");
    }
    text_add_string(&stream->in.text, stream->relay->sends_chunks ? "0\r\n\r\n" : "");
    request_send(stream);
    grpc_stream_count(stream);
}
