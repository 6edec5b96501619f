/* The server side of a WebSocket, built on libwslay.
 *
 * Outgoing frames collect in the buffer `gathered` while the previous buffer, `written`, is being
 * sent. A zero-delay timer, `flush`, does all writing and closing, so that neither happens inside a
 * callback of libwslay or of an endpoint.
 *
 * libh2o's own WebSocket code is not used. It does not report when messages have been sent, which
 * is needed for backpressure with slow clients.
 */
#include "front/http/websocket.h"

#include "base/base64.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/text.h"
#include "front/http/h2o/linger.h"
#include "front/http/parts.h"
#include "front/http/respond.h"
#include "front/loop/buffers.h"

#include <openssl/sha.h>
#include <wslay/wslay.h>

#include <stdlib.h>
#include <string.h>

#define UNSENT_BYTES_MAX (256u << 10)
#define SOCKET_BYTES     (12u << 10) /* Approximate memory of libwslay for one connection */
#define KEY_BYTES        24

struct websocket {
    const struct websocket_type *type;
    struct loop *loop;
    h2o_socket_t *socket;
    wslay_event_context_ptr wslay;
    h2o_timeout_entry_t flush;
    struct text gathered, written;
    uint64_t heard_ms;
    size_t incomplete_bytes; /* Memory that libwslay holds for an incomplete incoming message */
    bool wants_room;
    bool ended; /* The endpoint receives and sends no more messages */
    bool broken;
    alignas(16) char own[];
};

static void flush_ask(struct websocket *socket)
{
    h2o_context_t *context = &socket->loop->context;

    if (!h2o_timeout_is_linked(&socket->flush)) {
        h2o_timeout_link(context->loop, &context->zero_timeout, &socket->flush);
    }
}

/* ---- Encoding and buffering outgoing frames ---- */

static ssize_t on_output(wslay_event_context_ptr, const uint8_t *bytes, size_t n, int,
                         void *pointer)
{
    struct websocket *socket = pointer;

    text_add(&socket->gathered, (const char *)bytes, n);
    return (ssize_t)n;
}

static void frames_gather(struct websocket *socket)
{
    if (wslay_event_send(socket->wslay) != 0 || socket->gathered.failed) {
        socket->broken = true;
    }
    flush_ask(socket);
}

/* Appends one frame to the output. The frame is encoded here, because libwslay would copy the
 * message once more. It cannot interleave with libwslay's own frames, because the library never
 * holds back part of a frame. */
static void frame_send(struct websocket *socket, uint8_t opcode, const h2o_iovec_t *parts,
                       size_t n_parts)
{
    size_t n = 0;

    if (socket->ended || socket->broken) {
        return;
    }
    for (size_t i = 0; i < n_parts; i++) {
        n += parts[i].len;
    }
    /* The length has one of three encodings (RFC 6455, section 5.2). */
    const size_t length_bytes = n < 126 ? 0 : n <= UINT16_MAX ? 2 : 8;
    uint8_t head[10] = {0x80 | opcode, (uint8_t)(n < 126 ? n : length_bytes == 2 ? 126 : 127)};
    if (length_bytes > 0) {
        bytes_big_endian_put(head + 2, n, length_bytes);
    }
    buffers_count(socket->loop, n);
    (void)text_room(&socket->gathered, sizeof(head) + n);
    text_add(&socket->gathered, (const char *)head, 2 + length_bytes);
    for (size_t i = 0; i < n_parts; i++) {
        text_add(&socket->gathered, parts[i].base, parts[i].len);
    }
    frames_gather(socket);
}

void websocket_send_parts(struct websocket *socket, const h2o_iovec_t *parts, size_t n_parts)
{
    frame_send(socket, WSLAY_TEXT_FRAME, parts, n_parts);
}

void websocket_send(struct websocket *socket, const char *bytes, size_t n)
{
    const h2o_iovec_t part = h2o_iovec_init(bytes, n);

    websocket_send_parts(socket, &part, 1);
}

void websocket_end(struct websocket *socket)
{
    socket->ended = true;
    (void)wslay_event_queue_close(socket->wslay, WSLAY_CODE_NORMAL_CLOSURE, NULL, 0);
    frames_gather(socket);
}

bool websocket_has_room(struct websocket *socket)
{
    const bool has_room = !socket->ended &&
                          socket->gathered.n + socket->written.n < UNSENT_BYTES_MAX &&
                          buffers_stream_admit(socket->loop);

    socket->wants_room = socket->wants_room || !has_room;
    return has_room;
}

static void on_written(h2o_socket_t *tcp, const char *error)
{
    struct websocket *socket = tcp->data;

    free(socket->written.bytes);
    socket->written = (struct text){0};
    socket->broken = socket->broken || error != NULL;
    flush_ask(socket);
}

/* ---- Receiving messages through libwslay ---- */

static ssize_t on_input(wslay_event_context_ptr wslay, uint8_t *to, size_t room, int, void *pointer)
{
    struct websocket *socket = pointer;
    h2o_buffer_t **input = &socket->socket->input;
    const size_t n = (*input)->size < room ? (*input)->size : room;

    if (n == 0) {
        wslay_event_set_error(wslay, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    memcpy(to, (*input)->bytes, n);
    h2o_buffer_consume(input, n);
    return (ssize_t)n;
}

/* Counts the memory of an incoming data frame. libwslay allocates all of it as soon as the frame
 * begins. */
static void on_frame(wslay_event_context_ptr,
                     const struct wslay_event_on_frame_recv_start_arg *frame, void *pointer)
{
    enum { BYTES_BESIDE = 64 };
    struct websocket *socket = pointer;

    if (!wslay_is_ctrl_frame(frame->opcode)) {
        socket->incomplete_bytes += frame->payload_length + BYTES_BESIDE;
    }
}

static void on_message(wslay_event_context_ptr, const struct wslay_event_on_msg_recv_arg *message,
                       void *pointer)
{
    struct websocket *socket = pointer;

    if (wslay_is_ctrl_frame(message->opcode)) {
        return;
    }
    socket->incomplete_bytes = 0;
    if (!socket->ended && message->msg_length > 0) {
        socket->type->message(socket->own, (const char *)message->msg, message->msg_length);
    }
}

static void on_read(h2o_socket_t *tcp, const char *error)
{
    struct websocket *socket = tcp->data;

    socket->heard_ms = clock_now_ms();
    if (error != NULL || wslay_event_recv(socket->wslay) != 0) {
        socket->broken = true;
    }
    socket->ended = socket->ended || !wslay_event_want_read(socket->wslay);
    if (socket->broken || socket->ended) {
        h2o_socket_read_stop(tcp);
    }
    frames_gather(socket); /* libwslay may have queued a pong or a close frame */
}

/* ---- Deferred writing and closing ---- */

static void socket_close(struct websocket *socket)
{
    socket->ended = true;
    socket->type->closed(socket->own);
    h2o_timeout_unlink(&socket->flush);
    if (!socket->broken) {
        linger_prepare(socket->socket->on_close.data);
    }
    h2o_socket_close(socket->socket);
    wslay_event_context_free(socket->wslay);
    free(socket->gathered.bytes);
    free(socket->written.bytes);
    free(socket);
}

static void on_flush(h2o_timeout_entry_t *entry)
{
    struct websocket *socket = container_of(entry, struct websocket, flush);

    if (socket->broken || (socket->ended && socket->gathered.n + socket->written.n == 0)) {
        socket_close(socket);
    } else if (socket->written.n == 0 && socket->gathered.n > 0) {
        socket->written = socket->gathered;
        socket->gathered = (struct text){0};
        h2o_iovec_t part = h2o_iovec_init(socket->written.bytes, socket->written.n);
        h2o_socket_write(socket->socket, &part, 1, on_written);
    } else if (socket->written.n == 0 && socket->wants_room) {
        socket->wants_room = false;
        socket->type->sent(socket->own);
    }
}

void websocket_look(struct loop_connection *connection, uint64_t now_ms)
{
    struct websocket *socket = connection->websocket;
    const uint64_t idle_ms_max = socket->loop->server->options.idle_timeout_ms;

    connection->held_bytes = SOCKET_BYTES + socket->incomplete_bytes;
    connection->answer_bytes = socket->gathered.capacity + socket->written.capacity;
    connection->answering = socket->written.n > 0;
    /* Ping an idle client. No pong is required, because not all clients send one. If the client is
     * gone, TCP gets no acknowledgement, and the kernel ends the connection. */
    if (now_ms >= socket->heard_ms + idle_ms_max) {
        socket->heard_ms = now_ms;
        frame_send(socket, WSLAY_PING, NULL, 0);
    }
    if (socket->wants_room) {
        flush_ask(socket);
    }
}

/* ---- Upgrading an HTTP/1.1 connection to a WebSocket ---- */

static void on_upgraded(void *pointer, h2o_socket_t *tcp, size_t request_bytes)
{
    static const struct wslay_event_callbacks callbacks = {.recv_callback = on_input,
                                                           .send_callback = on_output,
                                                           .on_frame_recv_start_callback = on_frame,
                                                           .on_msg_recv_callback = on_message};
    struct websocket *socket = pointer;

    if (tcp == NULL) {
        free(socket);
        return;
    }
    struct loop_connection *connection = tcp->on_close.data;
    if (wslay_event_context_server_init(&socket->wslay, &callbacks, socket) != 0) {
        free(socket);
        h2o_socket_close(tcp);
        return;
    }
    wslay_event_config_set_max_recv_msg_length(socket->wslay, WEBSOCKET_MESSAGE_BYTES_MAX);
    socket->loop = connection->loop;
    socket->socket = tcp;
    socket->flush.cb = on_flush;
    tcp->data = connection->websocket = socket;
    h2o_buffer_consume(&tcp->input, request_bytes);
    socket->type->opened(socket->own, socket, socket->loop);
    h2o_socket_read_start(tcp, on_read);
    on_read(tcp, NULL);
}

bool websocket_is_wanted(const h2o_req_t *req)
{
    return req->version == 0x101 &&
           h2o_lcstris(req->upgrade.base, req->upgrade.len, H2O_STRLIT("websocket")) &&
           h2o_memis(req->method.base, req->method.len, H2O_STRLIT("GET"));
}

static void field_add(h2o_req_t *req, const char *name, const char *value)
{
    h2o_add_header_by_str(&req->pool, &req->res.headers, name, strlen(name), 1, NULL, value,
                          strlen(value));
}

/* Selects the first subprotocol that the client offers. A client that offers subprotocols fails
 * unless one is selected. etcd's clients offer "Bearer" and a token. */
static void subprotocol_choose(h2o_req_t *req)
{
    const h2o_iovec_t offers = parts_header(req, "sec-websocket-protocol");
    char *rest;
    const char *first =
        strtok_r(h2o_strdup(&req->pool, offers.base, offers.len).base, ", \t", &rest);

    if (first != NULL) {
        field_add(req, "sec-websocket-protocol", first);
    }
}

void *websocket_accept(h2o_req_t *req, struct loop *loop, const struct websocket_type *type)
{
    /* The fixed GUID of the handshake, from RFC 6455. */
    static const char suffix[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    const h2o_iovec_t key = parts_header(req, "sec-websocket-key");
    const h2o_iovec_t version = parts_header(req, "sec-websocket-version");
    unsigned char both[KEY_BYTES + sizeof(suffix)], digest[SHA_DIGEST_LENGTH];

    if (key.len != KEY_BYTES || !h2o_memis(version.base, version.len, H2O_STRLIT("13"))) {
        field_add(req, "sec-websocket-version", "13");
        respond_error(
            req, loop, 400, "bad_request",
            "a WebSocket needs Sec-WebSocket-Version 13 and a Sec-WebSocket-Key of 16 bytes",
            RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    struct websocket *socket = calloc(1, sizeof(*socket) + type->own_bytes);
    if (socket == NULL) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    socket->type = type;
    memcpy(both, key.base, KEY_BYTES);
    memcpy(both + KEY_BYTES, suffix, sizeof(suffix));
    char *accept = h2o_mem_alloc_pool(&req->pool, 2 * sizeof(digest));
    accept[base64_encode(accept, SHA1(both, sizeof(both) - 1, digest), sizeof(digest))] = '\0';
    req->res.status = 101;
    req->res.reason = "Switching Protocols";
    field_add(req, "upgrade", "websocket");
    field_add(req, "sec-websocket-accept", accept);
    subprotocol_choose(req);
    h2o_http1_upgrade(req, NULL, 0, on_upgraded, socket);
    return socket->own;
}
