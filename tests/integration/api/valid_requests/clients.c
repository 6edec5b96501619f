/* See clients.h. No socket blocks: what a connection has to send waits in its buffer. */
#include "clients.h"

#include "lib/wait.h"
#include "lib/wire.h"

#include <nghttp2/nghttp2.h>

#include <errno.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#define LINKS_MAX   96 /* A new connection takes the place of any other */
#define STREAMS_MAX 12 /* Of a connection */
#define HEADERS_MAX 16
#define PATIENCE_MS 50 /* Then other clients go on */
#define NOTES_MAX   60
#define NOTE_BYTES  400

enum protocol { HTTP1, HTTP2, WEBSOCKET, GRPC };

struct buffer {
    char *bytes;
    size_t n, taken;
};

struct stream {
    int32_t id;                        /* 0: the place is free */
    const struct generator *continues; /* Makes further messages. NULL: none follows */
    struct buffer body;
    int status;
    bool is_owed; /* The client waits for the end of the response */
    char line[100];
};

/* Without HTTP/2 it has one stream. */
struct link {
    const char *address; /* NULL: the place is free */
    enum protocol protocol;
    int fd;
    bool is_brisk; /* It takes all responses at once */
    bool is_deaf;
    size_t sendable_bytes; /* It stalls after these */
    struct buffer out;
    nghttp2_session *http2;
    struct stream streams[STREAMS_MAX];
};

static struct link links[LINKS_MAX];
static char notes[NOTES_MAX][NOTE_BYTES];
static size_t n_notes;

__attribute__((format(printf, 2, 3))) static void note(const struct link *link, const char *format,
                                                       ...)
{
    static const char *const names[] = {"HTTP/1.1", "HTTP/2", "WebSocket", "gRPC"};
    char *text = notes[n_notes++ % NOTES_MAX];
    const int n = sprintf(text, "%s %s #%td: ", link->address, names[link->protocol], link - links);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text + n, NOTE_BYTES - (size_t)n, format, arguments);
    va_end(arguments);
    for (; (text = strchr(text, '\n')) != NULL; *text = ';') {
    }
}

void clients_print(void)
{
    for (size_t i = n_notes > NOTES_MAX ? n_notes - NOTES_MAX : 0; i < n_notes; i++) {
        fprintf(stderr, "%s\n", notes[i % NOTES_MAX]);
    }
}

static void buffer_add(struct buffer *buffer, const void *bytes, size_t n)
{
    buffer->bytes = realloc(buffer->bytes, buffer->n + n + 1);
    assert_non_null(buffer->bytes);
    memcpy(buffer->bytes + buffer->n, bytes, n);
    buffer->n += n;
}

__attribute__((format(printf, 2, 3))) static void buffer_print(struct buffer *buffer,
                                                               const char *format, ...)
{
    va_list arguments;
    char *text;

    va_start(arguments, format);
    assert_true(vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    buffer_add(buffer, text, strlen(text));
    free(text);
}

static void buffer_clear(struct buffer *buffer)
{
    free(buffer->bytes);
    *buffer = (struct buffer){0};
}

/* ---- libnghttp2's callbacks ---- */

static ssize_t on_body(nghttp2_session *http2, int32_t id, uint8_t *to, size_t room,
                       uint32_t *flags, nghttp2_data_source *source, void *link)
{
    struct stream *stream = source->ptr;
    const size_t left = stream->body.n - stream->body.taken, n = left < room ? left : room;

    if (n == 0 && stream->continues != NULL) {
        return NGHTTP2_ERR_DEFERRED;
    }
    if (n > 0) {
        memcpy(to, stream->body.bytes + stream->body.taken, n);
    }
    stream->body.taken += n;
    *flags |= n == left && stream->continues == NULL ? NGHTTP2_DATA_FLAG_EOF : 0;
    return (ssize_t)n;
}

static int on_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_n, const uint8_t *value, size_t value_n, uint8_t flags, void *link)
{
    struct stream *stream = nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    const int number = (int)strtol((const char *)value, NULL, 10);

    if (stream != NULL && strcmp((const char *)name, ":status") == 0) {
        stream->status = number;
    } else if (stream != NULL && strcmp((const char *)name, "grpc-status") == 0 && number != 0) {
        stream->status = number == 3 || number == 13 ? 400 : 409;
    }
    return 0;
}

static int on_data(nghttp2_session *http2, uint8_t flags, int32_t id, const uint8_t *bytes,
                   size_t n, void *link)
{
    patterns_learn((const char *)bytes, n);
    return 0;
}

/* The status stays. */
static void stream_end(struct stream *stream)
{
    buffer_clear(&stream->body);
    *stream = (struct stream){.status = stream->status};
}

static int on_stream_close(nghttp2_session *http2, int32_t id, uint32_t error, void *link)
{
    struct stream *stream = nghttp2_session_get_stream_user_data(http2, id);

    if (stream != NULL) {
        stream_end(stream);
    }
    return 0;
}

/* ---- Connections ---- */

/* Whether the node's receive window is too small for the queued bytes and a FIN. */
static bool link_is_jammed(const struct link *link)
{
    struct tcp_info info = {0};
    int queued_bytes;

    assert_int_equal(ioctl(link->fd, SIOCOUTQ, &queued_bytes), 0);
    assert_int_equal(getsockopt(link->fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}),
                     0);
    return (unsigned)queued_bytes >= info.tcpi_snd_wnd;
}

/* A node does not read an HTTP/1 connection while a request waits. If the requests behind that one
 * jam the connection, close() sends no FIN, and the kernel keeps it open for minutes. So it is reset. */
static void link_close(struct link *link)
{
    if (link->protocol == HTTP1 && link_is_jammed(link)) {
        setsockopt(link->fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
                   sizeof(struct linger));
    }
    nghttp2_session_del(link->http2);
    link->http2 = NULL;
    for (size_t i = 0; i < STREAMS_MAX; i++) {
        stream_end(&link->streams[i]);
    }
    buffer_clear(&link->out);
    close(link->fd);
    link->address = NULL;
}

static void link_drop(struct link *link)
{
    const bool resets = dice(2) == 0;

    note(link, resets ? "is reset" : "is closed");
    setsockopt(link->fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = resets},
               sizeof(struct linger));
    link_close(link);
}

void clients_close(void)
{
    for (struct link *link = links; link < links + LINKS_MAX; link++) {
        if (link->address != NULL) {
            link_close(link);
        }
    }
}

static void http2_begin(struct link *link)
{
    static const uint32_t windows[] = {1 << 24, 65535, 5000, 300, 0};
    const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                           windows[dice(link->is_brisk ? 2 : 5)]};
    nghttp2_session_callbacks *callbacks;

    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    assert_int_equal(nghttp2_session_client_new(&link->http2, callbacks, link), 0);
    nghttp2_session_callbacks_del(callbacks);
    assert_int_equal(nghttp2_submit_settings(link->http2, NGHTTP2_FLAG_NONE, &window, 1), 0);
}

static struct link *link_open(const char *address, enum protocol protocol, bool is_brisk)
{
    struct link *link = links;

    while (link < links + LINKS_MAX && link->address != NULL) {
        link++;
    }
    if (link == links + LINKS_MAX) {
        link = &links[dice(LINKS_MAX)];
        link_drop(link);
    }
    *link = (struct link){.fd = wire_connect(address),
                          .address = address,
                          .protocol = protocol,
                          .is_brisk = is_brisk,
                          .sendable_bytes = is_brisk || dice(8) > 0 ? SIZE_MAX : dice(600)};
    setsockopt(link->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (!is_brisk) {
        setsockopt(link->fd, SOL_SOCKET, SO_RCVBUF, &(int){4096}, sizeof(int));
        link->is_deaf = dice(4) == 0;
    }
    if (protocol == HTTP2 || protocol == GRPC) {
        http2_begin(link);
    }
    return link;
}

static void link_write(struct link *link)
{
    struct buffer *out = &link->out;
    const uint8_t *frames;
    ssize_t n;

    while (link->http2 != NULL && (n = nghttp2_session_mem_send(link->http2, &frames)) > 0) {
        buffer_add(out, frames, (size_t)n);
    }
    const size_t left = out->n - out->taken;
    if (left > 0 && link->sendable_bytes > 0 &&
        (n = send(link->fd, out->bytes + out->taken,
                  left < link->sendable_bytes ? left : link->sendable_bytes,
                  MSG_DONTWAIT | MSG_NOSIGNAL)) > 0) {
        out->taken += (size_t)n;
        link->sendable_bytes -= (size_t)n;
    }
    if (out->taken == out->n) {
        buffer_clear(out);
    }
}

static void link_read(struct link *link)
{
    static char bytes[1 << 17];
    const ssize_t n = recv(link->fd, bytes, sizeof(bytes) - 1, MSG_DONTWAIT);

    if (n < 0 && errno == EAGAIN) {
        return;
    }
    if (n <= 0) {
        link_close(link);
    } else if (link->http2 != NULL) {
        assert_int_equal(nghttp2_session_mem_recv(link->http2, (uint8_t *)bytes, (size_t)n), n);
    } else {
        bytes[n] = '\0';
        if (link->streams[0].status < 200 && strncmp(bytes, "HTTP/1.1 ", 9) == 0) {
            link->streams[0].status = (int)strtol(bytes + 9, NULL, 10);
        }
        patterns_learn(bytes, (size_t)n);
    }
}

void clients_turn(int timeout_ms)
{
    struct pollfd polled[LINKS_MAX];

    for (size_t i = 0; i < LINKS_MAX; i++) {
        struct link *link = &links[i];
        if (link->address != NULL) {
            link_write(link);
        }
        const bool writes = link->out.n > 0 && link->sendable_bytes > 0;
        polled[i] =
            (struct pollfd){.fd = link->address != NULL ? link->fd : -1,
                            .events = (link->is_deaf ? 0 : POLLIN) | (writes ? POLLOUT : 0)};
    }
    assert_true(poll(polled, LINKS_MAX, timeout_ms) >= 0);
    for (size_t i = 0; i < LINKS_MAX; i++) {
        if ((polled[i].revents & ~POLLOUT) != 0) {
            link_read(&links[i]);
        }
    }
}

/* ---- Requests ---- */

/* Adds the body of a request, or a message of a stream, in the form of the connection. */
static void body_add(struct link *link, struct stream *stream, const struct generator *generator)
{
    char *body = pattern_expand(generator->body);
    size_t n;

    if (*body != '\0') {
        note(link, "%d    %s", stream->id, body);
    }
    if (link->protocol == GRPC) {
        char *message = etcd_body_to_grpc(body, &n);
        buffer_add(&stream->body, message, n);
        free(message);
    } else if (strstr(generator->line, "v3") != NULL) {
        etcd_body_to_json(body);
    }
    n = strlen(body);
    if (link->protocol == WEBSOCKET) { /* A text, with zeros as its mask */
        const uint8_t head[8] = {0x81, 128 + (n < 126 ? n : 126), n < 126 ? 0 : (uint8_t)(n >> 8),
                                 n < 126 ? 0 : (uint8_t)n};
        buffer_add(&link->out, head, n < 126 ? 6 : 8);
    }
    if (link->protocol != GRPC) {
        buffer_add(link->protocol == WEBSOCKET ? &link->out : &stream->body, body, n);
    }
    free(body);
}

/* Divides `headers`. */
static void http1_send(struct link *link, const char *line, char *headers, bool is_last)
{
    struct buffer *out = &link->out, *body = &link->streams[0].body;
    const bool is_old = link->protocol == HTTP1 && dice(16) == 0; /* Its streams have no chunks */

    buffer_print(out, "%s HTTP/1.%d\r\nhost: %s\r\n", line, !is_old, link->address);
    for (const char *header; (header = strsep(&headers, "\n")) != NULL && *header != '\0';) {
        buffer_print(out, "%s\r\n", header);
    }
    if (link->protocol == WEBSOCKET) {
        buffer_print(out,
                     "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n"
                     "sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
        return;
    }
    buffer_print(out, "%s%s", is_last ? "connection: close\r\n" : "connection: keep-alive\r\n",
                 !is_old && body->n > 0 && dice(16) == 0 ? "expect: 100-continue\r\n" : "");
    if (!is_old && body->n > 0 && dice(8) == 0) {
        buffer_print(out, "transfer-encoding: chunked\r\n\r\n%zx\r\n%.*s\r\n0\r\n\r\n", body->n,
                     (int)body->n, body->bytes);
    } else {
        buffer_print(out, "content-length: %zu\r\n\r\n%.*s", body->n, (int)body->n, body->bytes);
    }
    buffer_clear(body);
}

static nghttp2_nv pair_of(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value), NGHTTP2_NV_FLAG_NONE};
}

/* Divides `line` and `headers`. */
static void http2_send(struct link *link, struct stream *stream, char *line, char *headers)
{
    const char *method = strsep(&line, " ");
    nghttp2_nv pairs[HEADERS_MAX] = {pair_of(":method", method), pair_of(":scheme", "http"),
                                     pair_of(":path", line), pair_of(":authority", link->address)};
    const nghttp2_data_provider body = {.source.ptr = stream, .read_callback = on_body};
    size_t n = 4;

    for (char *value; (value = strsep(&headers, "\n")) != NULL && *value != '\0';) {
        const char *name = strsep(&value, ":");
        assert_true(n < HEADERS_MAX);
        pairs[n++] = pair_of(name, value + 1);
    }
    assert_int_equal(nghttp2_submit_request(link->http2, NULL, pairs, n,
                                            stream->body.n > 0 ? &body : NULL, stream),
                     stream->id);
}

/* A place for a request: on a new connection, beside other streams, or in the pipeline of HTTP/1.1. */
static struct stream *stream_open(const char *address, enum protocol protocol, bool waits,
                                  struct link **ret_link)
{
    const bool is_brisk = waits || dice(2) == 0;
    const bool shares = protocol == HTTP1 ? !waits : protocol != WEBSOCKET;
    struct link *link = NULL;
    struct stream *stream = NULL;

    for (size_t tries = !shares             ? 0
                        : protocol == HTTP1 ? 2
                                            : LINKS_MAX;
         tries > 0 && stream == NULL; tries--) {
        link = &links[dice(LINKS_MAX)];
        stream = &link->streams[protocol == HTTP1 ? 0 : dice(STREAMS_MAX)];
        if (link->address != address || link->protocol != protocol || link->is_brisk != is_brisk ||
            stream->is_owed ||
            (link->http2 != NULL &&
             (stream->id != 0 || !nghttp2_session_check_request_allowed(link->http2)))) {
            stream = NULL;
        }
    }
    if (stream == NULL) {
        link = link_open(address, protocol, is_brisk);
        stream = &link->streams[0];
    }
    *stream = (struct stream){
        .id = link->http2 != NULL ? (int32_t)nghttp2_session_get_next_stream_id(link->http2) : 1};
    *ret_link = link;
    return stream;
}

static char *headers_make(const struct generator *generator, enum protocol protocol,
                          const char *token)
{
    char pattern[512];

    snprintf(pattern, sizeof(pattern), "%s(%s)%s%s%s",
             protocol == GRPC ? "te: trailers\ncontent-type: application/grpc\n"
                                "~(grpc-timeout: (1m|50m|2S)\n)~(hasleader: true\n)"
                              : "^(tierkv-forward: true\n|)",
             generator->headers != NULL ? generator->headers : "",
             token != NULL ? "authorization: Bearer " : "", token != NULL ? token : "",
             token != NULL ? "\n" : "");
    return pattern_expand(pattern);
}

int clients_send(const struct generator *generator, struct target target, bool waits)
{
    const bool streams = (generator->flags & STREAM) != 0;
    const enum protocol protocol = generator->rpc != NULL && dice(2) == 0 ? GRPC
                                   : streams                              ? WEBSOCKET
                                   : dice(2) == 0                         ? HTTP1
                                                                          : HTTP2;
    char *line = pattern_expand(protocol == GRPC ? generator->rpc : generator->line);
    char *headers = headers_make(generator, protocol, target.token), call[128];
    const bool to_etcd =
        protocol == GRPC || (protocol != HTTP2 && generator->rpc != NULL && dice(2) == 0);
    struct link *link;
    struct stream *stream =
        stream_open(to_etcd ? target.etcd : target.http, protocol, waits, &link);

    note(link, "%d %s  %s", stream->id, line, headers);
    snprintf(stream->line, sizeof(stream->line), "%s", line);
    stream->is_owed = waits;
    stream->continues = streams ? generator : NULL;
    if (protocol != WEBSOCKET) {
        body_add(link, stream, generator);
    }
    if (link->http2 != NULL) {
        snprintf(call, sizeof(call), "POST %s", line);
        http2_send(link, stream, protocol == GRPC ? call : line, headers);
    } else {
        http1_send(link, line, headers, waits);
    }
    free(line);
    free(headers);
    for (size_t more = streams ? 1 + dice(6) : 0; more > 0; more--) {
        body_add(link, stream, generator);
    }
    for (const uint64_t until_ms = clock_now_ms() + PATIENCE_MS;
         stream->is_owed && clock_now_ms() < until_ms;) {
        clients_turn(PATIENCE_MS);
    }
    return waits ? stream->status : 0;
}

void clients_expect_responses(void)
{
    const uint64_t until_ms = clock_now_ms() + WAIT_MS_MAX;

    for (const struct link *link = links; link < links + LINKS_MAX; link++) {
        for (const struct stream *stream = link->streams; stream < link->streams + STREAMS_MAX;
             stream++) {
            while (stream->is_owed && clock_now_ms() < until_ms) {
                clients_turn(PATIENCE_MS);
            }
            if (stream->is_owed) {
                fail_msg("%s gets no whole response", stream->line);
            }
        }
    }
}

/* ---- What else clients do ---- */

static void stream_stir(struct link *link, struct stream *stream)
{
    if (stream->continues != NULL && dice(8) > 0) {
        body_add(link, stream, stream->continues);
    } else if (link->protocol == WEBSOCKET) {
        const bool closes = dice(4) == 0;
        note(link, closes ? "says that it closes" : "pings");
        buffer_add(&link->out, (uint8_t[6]){closes ? 0x88 : 0x89, 128}, 6);
        stream->continues = closes ? NULL : stream->continues;
    } else if (stream->continues != NULL && dice(2) == 0) {
        note(link, "%d sends no more", stream->id);
        stream->continues = NULL;
    } else if (link->http2 != NULL && dice(2) == 0) {
        note(link, "%d is reset", stream->id);
        nghttp2_submit_rst_stream(link->http2, NGHTTP2_FLAG_NONE, stream->id, NGHTTP2_CANCEL);
    } else if (link->http2 != NULL) {
        note(link, "%d widens its window", stream->id);
        nghttp2_submit_window_update(link->http2, NGHTTP2_FLAG_NONE, stream->id,
                                     1 + (int32_t)dice(2000));
    }
    if (link->http2 != NULL) {
        nghttp2_session_resume_data(link->http2, stream->id);
    }
}

void clients_stir(void)
{
    struct link *link = &links[dice(LINKS_MAX)];
    struct stream *stream = &link->streams[link->http2 != NULL ? dice(STREAMS_MAX) : 0];
    const size_t deed = dice(40);

    if (link->address == NULL) {
        return;
    }
    if (deed == 0) {
        link_drop(link);
    } else if (deed == 1 && !link->is_brisk) {
        note(link, "shuts its side");
        shutdown(link->fd, SHUT_WR);
        link->sendable_bytes = 0;
    } else if (deed < 8 && !link->is_brisk) {
        link->is_deaf = !link->is_deaf;
        link->sendable_bytes = SIZE_MAX;
        note(link, link->is_deaf ? "stops reading" : "reads again");
    } else if (stream->id != 0) {
        stream_stir(link, stream);
    }
}
