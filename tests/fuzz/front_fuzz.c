/* The front as its clients see it: their bytes go through a socket, our guard and the real libh2o,
 * behind which a small handler answers in every manner that endpoints do or may. Nothing may crash
 * or hang, and when the client is gone nothing may be left.
 *
 * The first byte chooses between plain bytes and steps. A step is an HTTP/2 frame that is
 * well-formed by itself, or an event: the client reads, time passes, the server begins to stop.
 * After a G the steps go to the port of gRPC. The path /u becomes a WebSocket. */
#include "front_streams.h"

#include "front/grpc/front.h"
#include "front/http/api.h"
#include "front/http/h2o/auth_header_cache.h"
#include "front/http/h2o/framing.h"
#include "front/http/h2o/guard.h"
#include "front/loop/buffers.h"
#include "front/loop/caller.h"
#include "front/loop/loop.h"
#include "front/server/connection_monitor.h"
#include "front/watch/watching_private.h"

#include "runtime/log.h"

#include <h2o/http2_internal.h>

#include <assert.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define LONG_BYTES       100000
#define BODY_BYTES_MAX   40000
#define IDLE_MS          10000
#define STEPS_MAX        2000
#define TURNS_MAX        200
#define FRAME_HEAD_BYTES 9
#define FRAME_BYTES_MAX  (FRAME_HEAD_BYTES + 16384)
#define KERNEL_BYTES     8192 /* So that answers soon wait for the client */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);

/* ---- Time, which passes when the input says so ---- */

static uint64_t passed_ms;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved ones */
int clock_gettime(clockid_t clock, struct timespec *ret_now)
{
    long rv = syscall(SYS_clock_gettime, clock, ret_now);

    if (clock == CLOCK_MONOTONIC) {
        ret_now->tv_sec += (time_t)(passed_ms / 1000);
    }
    return (int)rv;
}

/* ---- The handler ---- */

struct answer {
    h2o_generator_t super;
    h2o_req_t *request;
    h2o_timeout_entry_t timer; /* Linked while the answer waits */
    unsigned parts;            /* Still to be sent */
    size_t part_bytes;
};

static char text[LONG_BYTES];

static void send_part(h2o_generator_t *generator, h2o_req_t *request)
{
    struct answer *answer = (struct answer *)generator;
    h2o_iovec_t part = h2o_iovec_init(text, answer->part_bytes);

    answer->parts--;
    h2o_send(request, &part, part.len > 0,
             answer->parts == 0 ? H2O_SEND_STATE_FINAL : H2O_SEND_STATE_IN_PROGRESS);
}

static void stop_answer(h2o_generator_t *generator, h2o_req_t *request)
{
}

static void begin_answer(struct answer *answer)
{
    h2o_req_t *request = answer->request;

    request->res.status = 200;
    request->res.reason = "OK";
    if (answer->parts == 1) {
        request->res.content_length = answer->part_bytes;
    }
    h2o_add_header(&request->pool, &request->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("text/plain"));
    h2o_start_response(request, &answer->super);
    send_part(&answer->super, request);
}

static void on_timer(h2o_timeout_entry_t *entry)
{
    begin_answer(container_of(entry, struct answer, timer));
}

static void dispose_answer(void *pointer)
{
    struct answer *answer = pointer;

    h2o_timeout_unlink(&answer->timer);
}

static int on_request(h2o_handler_t *handler, h2o_req_t *request)
{
    char kind = request->path.len > 1 ? request->path.base[1] : 's';
    struct answer *answer = h2o_mem_alloc_shared(&request->pool, sizeof(*answer), dispose_answer);

    *answer = (struct answer){.super = {send_part, stop_answer},
                              .request = request,
                              .timer.cb = on_timer,
                              .parts = 1,
                              .part_bytes = 10};
    if (request->version < 0x200 && request->entity.base != NULL) {
        const h2o_buffer_t *input = request->conn->callbacks->get_socket(request->conn)->input;
        request->http1_is_persistent &= framing_is_plain(input->bytes, input->size);
    }
    switch (kind) {
    case 'e':
        h2o_send_error_400(request, "Bad Request", "no", 0);
        return 0;
    case 'u':
        if (!websocket_is_wanted(request)) {
            break;
        }
        websocket_accept(request, container_of(request->conn->ctx, struct loop, context),
                         &echo_socket);
        return 0;
    case 'n':
        return -1; /* The library's 404 */
    case 'l':
        answer->part_bytes = LONG_BYTES;
        break;
    case 'z':
        answer->part_bytes = 0;
        break;
    case 'p':
        answer->parts = 5;
        answer->part_bytes = 3000;
        break;
    case 'w':
        answer->parts = 3;
        h2o_timeout_link(request->conn->ctx->loop, &request->conn->ctx->one_sec_timeout,
                         &answer->timer);
        return 0;
    default:
        break;
    }
    begin_answer(answer);
    return 0;
}

/* ---- The server ---- */

static const struct http_api no_api;
static struct front_server server = {.options = {.idle_timeout_ms = IDLE_MS,
                                                 .buffers_bytes_max = 1 << 20,
                                                 .max_body_bytes = BODY_BYTES_MAX,
                                                 .api = &no_api,
                                                 .grpc_api = &echo_api},
                                     .buffers.look = connection_monitor_look,
                                     .n_loops = 1};
/* There is no replica to ask whether the node is cut off. */
static struct watching watching = {.cut_off_look_ms = UINT64_MAX};
static struct loop loop = {.server = &server, .watching = &watching};

static void connection_closed(void *pointer)
{
    struct loop_connection *connection = pointer;

    *connection->link = connection->next;
    reservation_leave(&http_of(connection)->intake.body);
    caller_forget(connection);
    auth_header_cache_forget(connection);
    free(http_of(connection));
}

static void connection_open(int fd, bool grpc)
{
    struct http_connection *whole = calloc(1, sizeof(*whole));
    h2o_socket_t *socket =
        h2o_evloop_socket_create(loop.context.loop, fd, H2O_SOCKET_FLAG_IS_ACCEPTED_CONNECTION);

    assert(whole != NULL);
    struct loop_connection *connection = &whole->connection;
    *connection =
        (struct loop_connection){.loop = &loop, .socket = socket, .link = &loop.connections};
    loop.connections = connection;
    socket->on_close.cb = connection_closed;
    socket->on_close.data = connection;
    if (grpc) {
        grpc_begin(connection);
    } else {
        h2o_accept(&loop.accept, socket);
    }
}

/* The library is not built for fuzzing: its states stand in for the places in its code. */
__attribute__((section("__libfuzzer_extra_counters"))) static uint8_t states[2048];

static int mark_state(h2o_req_t *request, void *unused)
{
    const h2o_http2_stream_t *stream = container_of(request, h2o_http2_stream_t, req);
    const h2o_http2_conn_t *http2 = (const h2o_http2_conn_t *)request->conn;
    ssize_t window = stream->output_window._avail;
    size_t state = stream->state;

    state = 3 * state + (window < 0 ? 0 : window == 0 ? 1 : 2);
    state = 3 * state + http2->state;
    state = 2 * state + (stream->_refs.link.next != NULL);
    state = 2 * state + (stream->_data.size > 0);
    state = 2 * state + (http2->_write.buf_in_flight != NULL);
    states[state]++;
    return 0;
}

static void mark_states(void)
{
    static uint64_t errors[H2O_HTTP2_ERROR_MAX];

    loop.context.globalconf->http2.callbacks.foreach_request(&loop.context, mark_state, NULL);
    for (size_t i = 0; i < H2O_HTTP2_ERROR_MAX; i++) {
        states[sizeof(states) - 1 - i] +=
            errors[i] < loop.context.http2.events.protocol_level_errors[i];
        errors[i] = loop.context.http2.events.protocol_level_errors[i];
    }
}

static unsigned stops; /* Steps of a stop: it is told, then no more requests are taken */

static void turn(void)
{
    h2o_evloop_run(loop.context.loop, 0);
    if (stops > 1) {
        guard_stop_go_on(&loop);
        grpc_stop_go_on(&loop);
    }
    grpc_turn(&loop);
    mark_states();
    connection_monitor_check(&loop);
    reservations_turn(&loop);
}

/* The client is gone: the connection must follow, at the latest when it has idled. */
static void connection_end(void)
{
    for (unsigned i = 0; loop.connections != NULL; i++) {
        assert(i < TURNS_MAX);
        turn();
        passed_ms += 1000;
    }
    /* A server stops only once; this one begins anew. */
    stops = 0;
    grpc_close(&loop);
    loop.context.http2._graceful_shutdown_timeout.cb = NULL;
    loop.context.shutdown_requested = 0;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    assert(guard_is_linked());
    signal(SIGPIPE, SIG_IGN);
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_LOGFMT);
    memset(text, 't', sizeof(text));
    const bool has_budget = reservations_shared_open(&server);
    assert(has_budget);
    reservations_open(&loop);
    h2o_config_init(&server.config);
    server.config.max_request_entity_size = BODY_BYTES_MAX;
    server.config.http1.req_timeout = 24 * 60 * 60 * 1000;
    server.config.http2.idle_timeout = IDLE_MS;
    server.config.http2.max_concurrent_requests_per_connection = 1024;
    h2o_hostconf_t *host =
        h2o_config_register_host(&server.config, h2o_iovec_init(H2O_STRLIT("default")), 65535);
    h2o_create_handler(h2o_config_register_path(host, "/", 0), sizeof(h2o_handler_t))->on_req =
        on_request;
    h2o_context_init(&loop.context, h2o_evloop_create(), &server.config);
    loop.accept = (h2o_accept_ctx_t){.ctx = &loop.context, .hosts = server.config.hosts};
    return 0;
}

/* ---- The client ---- */

struct client {
    int fd;
    const uint8_t *at, *end;
};

static uint8_t take(struct client *client)
{
    return client->at < client->end ? *client->at++ : 0;
}

/* Reads up to so many bytes of what has come. */
static void client_read(const struct client *client, size_t n)
{
    char dropped[4096];
    ssize_t got = 1;

    while (n > 0 && got > 0) {
        got = recv(client->fd, dropped, n < sizeof(dropped) ? n : sizeof(dropped), MSG_DONTWAIT);
        n -= got > 0 ? (size_t)got : 0;
    }
}

/* Until all is taken or the server reads no more. */
static void client_send(const struct client *client, const uint8_t *bytes, size_t n)
{
    for (unsigned stuck = 0; n > 0 && stuck < 3;) {
        ssize_t sent = send(client->fd, bytes, n, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent <= 0) {
            stuck++;
            turn();
            continue;
        }
        bytes += sent;
        n -= (size_t)sent;
    }
}

/* The fields of a request in the static table, but for the path. */
static size_t write_request(uint8_t *out, uint8_t kind)
{
    static const char kinds[] = "senlzpw";
    uint8_t fields[] = {kind & 8 ? 0x83 : 0x82, 0x86, 0x41, 1, 'x', 0x04, 2, '/', 's'};

    fields[sizeof(fields) - 1] = (uint8_t)kinds[(kind & 7) % (sizeof(kinds) - 1)];
    memcpy(out, fields, sizeof(fields));
    return sizeof(fields);
}

/* A frame of four bytes: type and whether a request is written, flags, stream, length; then its
 * payload, of which the last byte is repeated if there are 64 times as many. */
static void step_frame(struct client *client, uint8_t type)
{
    uint8_t frame[FRAME_BYTES_MAX] = {0};
    uint8_t flags = take(client), stream = take(client), length = take(client);
    size_t n = FRAME_HEAD_BYTES;

    if ((type & 16) != 0) {
        n += write_request(frame + n, take(client));
    }
    for (uint8_t i = 0; i < (length & 63); i++) {
        frame[n++] = take(client);
    }
    if ((length & 128) != 0) {
        size_t more = (size_t)(length & 63) * 63 * ((length & 64) != 0 ? 4 : 1);
        uint8_t last = frame[n - 1];
        more = more < FRAME_BYTES_MAX - n ? more : FRAME_BYTES_MAX - n;
        memset(frame + n, last, more);
        n += more;
    }
    frame[1] = (uint8_t)((n - FRAME_HEAD_BYTES) >> 8);
    frame[2] = (uint8_t)(n - FRAME_HEAD_BYTES);
    frame[3] = type & 15;
    frame[4] = flags;
    frame[8] = stream;
    client_send(client, frame, n);
}

static void step(struct client *client)
{
    uint8_t kind = take(client);

    switch (kind & 15) {
    case 11:
        turn();
        break;
    case 12:
        client_read(client, (size_t)1 << (kind >> 4));
        break;
    case 13:
        passed_ms += 1000 * (uint64_t)(kind >> 4);
        turn();
        break;
    case 14:
        if (stops++ == 0) {
            guard_stop_begin(&loop);
            grpc_stop_begin(&loop);
        }
        break;
    default:
        step_frame(client, kind & 31);
    }
}

/* Stands for libh2o behind the relay. The other modes try that side. */
static bool relayed_answer(const struct loop_connection *client, int fd)
{
    static const char response[] =
        "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n";
    (void)client;
    if (write(fd, response, sizeof(response) - 1) < 0) {
        abort();
    }
    close(fd);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    static const int kernel_bytes = KERNEL_BYTES;
    struct client client = {.at = data, .end = data + size};
    uint8_t mode = take(&client);
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) {
        abort();
    }
    setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &kernel_bytes, sizeof(kernel_bytes));
    client.fd = fds[0];
    if (mode == 'G' && grpc_open(&loop, relayed_answer) != 0) {
        abort();
    }
    connection_open(fds[1], mode == 'G');
    if (mode != '1') {
        client_send(&client, (const uint8_t *)preface, sizeof(preface) - 1);
    }
    if (mode == '1' || mode == '2') {
        client_send(&client, client.at, (size_t)(client.end - client.at));
    } else {
        for (unsigned i = 0; client.at < client.end && i < STEPS_MAX; i++) {
            step(&client);
        }
    }
    turn();
    client_read(&client, SIZE_MAX);
    turn();
    close(client.fd);
    connection_end();
    return 0;
}
