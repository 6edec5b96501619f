/* A minimal HTTP/1 server for metrics and health probes, called the "port" in this file.
 *
 * Its clients are anonymous, so they share no resources with the main server: the port has its own
 * thread, and a fixed number of connections. If all are in use, a new connection replaces the
 * oldest.
 *
 * A connection serves one request, and only the request line is evaluated. After the response,
 * input is discarded until the client closes. An earlier close would reset the connection, and
 * truncate the response.
 */
#include "front/server/metrics_port.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/thread.h"
#include "front/http/api.h"
#include "front/http/h2o/linger.h"
#include "front/http/probe_checks.h"
#include "front/http/respond.h"
#include "runtime/listeners.h"
#include "security/tls/tls.h"

#include <errno.h>
#include <linux/sockios.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define CLIENTS_MAX    32
#define CLIENT_MS_MAX  10000
#define HEAD_BYTES_MAX 8192
#define LISTEN_BACKLOG 128
#define ROUND_MS_MAX   1000
#define DRAIN_ROUND_MS 10
#define PAUSE_MS       100 /* Pause after accept4() has run out of descriptors or memory */

#define TLS_HANDSHAKE 0x16 /* The first byte that a TLS client sends */

#define HTTP2_PREFACE     "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define HTTP2_FRAME_BYTES 9
enum { HTTP2_DATA = 0, HTTP2_HEADERS = 1, HTTP2_SETTINGS = 4, HTTP2_GOAWAY = 7 };
enum { HTTP2_END_STREAM = 1, HTTP2_END_HEADERS = 4 };

struct client {
    enum { CLIENT_NONE, CLIENT_ASKS, CLIENT_RECEIVES, CLIENT_CLOSES, CLIENT_LINGERS } state;
    int fd;
    SSL *ssl;             /* NULL for plain HTTP, or before the first byte */
    uint64_t accepted_ns; /* 0 while the slot is unused */
    char *response;
    size_t head_bytes, response_bytes, sent_bytes;
    char head[HEAD_BYTES_MAX + 1];
};

struct metrics_port {
    struct metrics_port_pages pages;
    struct listeners listeners;
    int stop_fd;
    _Atomic uint64_t drain_until; /* The shutdown deadline, in monotonic ms */
    struct thread thread;
    struct client clients[CLIENTS_MAX];
};

/* ---- Parsing a request, and preparing its response ---- */

/* Parses the request line, writes the response body, and returns the HTTP status. Modifies `head`.
 */
static int page_write(const struct metrics_port_pages *pages, char *head, struct text *body)
{
    char *line = strsep(&head, "\r\n");
    const char *method = strsep(&line, " ");
    char *query = strsep(&line, " ");
    const char *path = strsep(&query, "?");

    if (line == NULL || (strcmp(line, "HTTP/1.1") != 0 && strcmp(line, "HTTP/1.0") != 0)) {
        text_add_string(body, "metrics_listen speaks HTTP/1 without TLS\n");
        return 400;
    }
    const char *probe =
        strcmp(method, "OPTIONS") == 0 ? probe_checks_path_of_options(path, strlen(path)) : NULL;
    if (probe != NULL) {
        path = probe;
    } else if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
        if (pages->refusal != NULL) {
            pages->refusal(pages->context, body);
            return 503;
        }
        text_add_string(body, "metrics_listen takes only GET and HEAD\n");
        return 405;
    }
    return pages->page(pages->context, path, query != NULL ? query : "", body);
}

static void frame_add(struct text *frames, uint8_t type, uint8_t flags, uint8_t stream,
                      const void *payload, size_t n)
{
    unsigned char head[HTTP2_FRAME_BYTES] = {[3] = type, [4] = flags, [8] = stream};
    bytes_big_endian_put(head, n, 3);
    text_add(frames, (const char *)head, sizeof(head));
    text_add(frames, payload, n);
}

/* Prepares a 503 for an HTTP/2 client, so that it learns that nothing was done and tries another
 * node. Does nothing until the first HEADERS frame begins, and does not decode that frame. Returns
 * false if out of memory, or if the input buffer fills up first. */
static bool http2_refuse(const struct metrics_port_pages *pages, struct client *client)
{
    static const unsigned char last_stream[8] = {[3] = 1};
    const unsigned char *bytes = (const unsigned char *)client->head;
    size_t at = strlen(HTTP2_PREFACE);
    while (at + HTTP2_FRAME_BYTES <= client->head_bytes && bytes[at + 3] != HTTP2_HEADERS) {
        at += HTTP2_FRAME_BYTES + bytes_big_endian_get(bytes + at, 3);
    }
    if (at + HTTP2_FRAME_BYTES > client->head_bytes) {
        return client->head_bytes < HEAD_BYTES_MAX;
    }
    struct text body = {0}, frames = {0};
    pages->refusal(pages->context, &body);
    /* The HPACK encoding of `:status` and `content-length`. Without the length, curl drops the
     * response if it is still uploading. */
    char fields[32] = {0x08, 3, '5', '0', '3', 0x0f, 0x0d};
    const size_t length_at = strlen(fields);
    const int digits =
        snprintf(fields + length_at + 1, sizeof(fields) - length_at - 1, "%zu", body.n);
    fields[length_at] = (char)digits;
    frame_add(&frames, HTTP2_SETTINGS, 0, 0, "", 0);
    frame_add(&frames, HTTP2_HEADERS, HTTP2_END_HEADERS, 1, fields, strlen(fields));
    frame_add(&frames, HTTP2_DATA, HTTP2_END_STREAM, 1, body.bytes != NULL ? body.bytes : "",
              body.n);
    frame_add(&frames, HTTP2_GOAWAY, 0, 0, last_stream, sizeof(last_stream));
    free(body.bytes);
    client->response = frames.bytes;
    client->response_bytes = frames.n;
    client->state = CLIENT_RECEIVES;
    return frames.bytes != NULL;
}

/* Prepares the response once the request's headers are complete or too long, or the input is not
 * HTTP. Returns false if the connection must close, such as when out of memory. */
static bool request_answer(const struct metrics_port_pages *pages, struct client *client)
{
    char *head = client->head;
    const bool wants_body = strncmp(head, "HEAD ", strlen("HEAD ")) != 0;
    struct text body = {0};
    int status = 431;

    if (pages->refusal != NULL && strncmp(head, HTTP2_PREFACE, strlen("PRI ")) == 0) {
        return http2_refuse(pages, client);
    }
    if (*head < 'A' || *head > 'Z' || strstr(head, "\n\r\n") != NULL ||
        strstr(head, "\n\n") != NULL) {
        status = page_write(pages, head, &body);
    } else if (client->head_bytes < HEAD_BYTES_MAX) {
        return true;
    }
    char *response;
    const int n =
        asprintf(&response,
                 "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n"
                 "Content-Length: %zu\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n%.*s",
                 status, respond_reason(status),
                 body.n > 0 && *body.bytes == '{' ? "application/json" : METRICS_CONTENT_TYPE,
                 body.n, wants_body ? (int)body.n : 0, body.bytes != NULL ? body.bytes : "");
    free(body.bytes);
    if (n < 0) {
        return false;
    }
    client->response = response;
    client->response_bytes = (size_t)n;
    client->state = CLIENT_RECEIVES;
    return true;
}

/* ---- Accepting, serving and closing connections ---- */

static void client_close(struct client *client)
{
    if (client->state != CLIENT_NONE) {
        SSL_free(client->ssl);
        close(client->fd);
        free(client->response);
        *client = (struct client){.state = CLIENT_NONE};
    }
}

/* Converts the result of SSL_read() or SSL_write() to the convention of recv(): a byte count, or -1
 * with errno. */
static ssize_t ssl_result(const struct client *client, int n)
{
    if (n > 0) {
        return n;
    }
    const int error = SSL_get_error(client->ssl, n);
    ERR_clear_error();
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
    return -1;
}

/* Receives more of the request, and returns the same as recv(). Starts TLS if the connection's
 * first byte begins a handshake. */
static ssize_t head_receive(struct tls *tls, struct client *client)
{
    char *to = client->head + client->head_bytes;
    const size_t room = HEAD_BYTES_MAX - client->head_bytes;
    if (client->head_bytes == 0 && client->ssl == NULL && tls_mode(tls, TLS_CLIENTS) != TLS_OFF) {
        char first;
        const ssize_t n = recv(client->fd, &first, 1, MSG_PEEK);
        if (n <= 0 || (first != TLS_HANDSHAKE && tls_mode(tls, TLS_CLIENTS) == TLS_REQUIRED)) {
            return n < 0 ? n : 0;
        }
        if (first == TLS_HANDSHAKE) {
            SSL_CTX *context = tls_context(tls, TLS_SERVE_CLIENTS);
            SSL_CTX_set_alpn_select_cb(context, NULL, NULL);
            client->ssl = SSL_new(context);
            SSL_CTX_free(context);
            if (client->ssl == NULL || SSL_set_fd(client->ssl, client->fd) != 1) {
                return 0;
            }
            SSL_set_accept_state(client->ssl);
        }
    }
    if (client->ssl != NULL) {
        return ssl_result(client, SSL_read(client->ssl, to, (int)room));
    }
    return recv(client->fd, to, room, 0);
}

/* Reads or writes once, without blocking. Returns false if the connection must be closed. */
static bool client_advance(const struct metrics_port_pages *pages, struct client *client)
{
    ssize_t n;

    if (client->state == CLIENT_ASKS) {
        n = head_receive(pages->tls, client);
        if (n > 0) {
            client->head_bytes += (size_t)n;
            return request_answer(pages, client);
        }
    } else if (client->state == CLIENT_RECEIVES) {
        const char *rest = client->response + client->sent_bytes;
        const size_t rest_bytes = client->response_bytes - client->sent_bytes;
        if (client->ssl != NULL) {
            n = ssl_result(client, SSL_write(client->ssl, rest, (int)rest_bytes));
        } else {
            n = send(client->fd, rest, rest_bytes, MSG_NOSIGNAL);
        }
        client->sent_bytes += n > 0 ? (size_t)n : 0;
        if (client->sent_bytes == client->response_bytes) {
            shutdown(client->fd, SHUT_WR);
            client->state = CLIENT_CLOSES;
        }
    } else {
        n = recv(client->fd, client->head, HEAD_BYTES_MAX, 0);
        int unconfirmed_bytes = 0;
        if (n == 0 && ioctl(client->fd, SIOCOUTQ, &unconfirmed_bytes) == 0 &&
            unconfirmed_bytes > 0) {
            /* The client may have closed only its sending side, and may still be reading. */
            client->state = CLIENT_LINGERS;
            return true;
        }
    }
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static void client_accept(struct metrics_port *port, int listener)
{
    /* Make close() reset the connection, so that the kernel keeps no unread response afterwards. */
    static const struct linger resets = {.l_onoff = 1};
    const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct client *oldest = &port->clients[0];

    if (fd < 0) {
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            poll(NULL, 0, PAUSE_MS);
        }
        return;
    }
    for (size_t i = 1; i < CLIENTS_MAX; i++) {
        if (port->clients[i].accepted_ns < oldest->accepted_ns) {
            oldest = &port->clients[i];
        }
    }
    client_close(oldest);
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &resets, sizeof(resets));
    *oldest = (struct client){.state = CLIENT_ASKS, .fd = fd, .accepted_ns = clock_now_ns()};
}

/* Polls once, serves the ready clients, and accepts new ones. Returns false if `stop_fd` was
 * signalled. */
static bool port_turn(struct metrics_port *port, int stop_fd, int wait_ms)
{
    struct pollfd fds[1 + CLIENTS_MAX + LISTENERS_MAX] = {{.fd = stop_fd, .events = POLLIN}};
    struct pollfd *of_clients = fds + 1, *of_listeners = of_clients + CLIENTS_MAX;

    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        const struct client *client = &port->clients[i];
        of_clients[i].fd =
            client->state != CLIENT_NONE && client->state != CLIENT_LINGERS ? client->fd : -1;
        of_clients[i].events = client->state == CLIENT_RECEIVES ? POLLOUT : POLLIN;
    }
    for (size_t i = 0; i < port->listeners.n; i++) {
        of_listeners[i] = (struct pollfd){.fd = port->listeners.fds[i], .events = POLLIN};
    }
    poll(fds, 1 + CLIENTS_MAX + port->listeners.n, wait_ms);
    const uint64_t now_ns = clock_now_ns();
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        struct client *client = &port->clients[i];
        if ((now_ns - client->accepted_ns) / 1000000 >= CLIENT_MS_MAX ||
            (of_clients[i].revents != 0 && !client_advance(&port->pages, client))) {
            client_close(client);
        }
    }
    for (size_t i = 0; i < port->listeners.n; i++) {
        if (of_listeners[i].revents != 0) {
            client_accept(port, of_listeners[i].fd);
        }
    }
    return fds[0].revents == 0;
}

/* At shutdown, closes the connections that have no response in transit. Returns true if no
 * connection is left. */
static bool clients_settle(struct metrics_port *port, uint64_t stopping_ms)
{
    static const struct linger gently = {0};
    bool is_settled = true;

    for (struct client *client = port->clients; client < port->clients + CLIENTS_MAX; client++) {
        if (client->state == CLIENT_ASKS ||
            (client->state >= CLIENT_CLOSES && linger_is_delivered(client->fd, stopping_ms, 0))) {
            (void)setsockopt(client->fd, SOL_SOCKET, SO_LINGER, &gently, sizeof(gently));
            client_close(client);
        }
        is_settled = is_settled && client->state == CLIENT_NONE;
    }
    return is_settled;
}

static void port_run(void *argument)
{
    struct metrics_port *port = argument;

    while (port_turn(port, port->stop_fd, ROUND_MS_MAX)) {
    }
    listeners_close(&port->listeners);
    const uint64_t began = clock_now_ms();
    while (!clients_settle(port, clock_now_ms() - began) && clock_now_ms() < port->drain_until) {
        (void)port_turn(port, -1, DRAIN_ROUND_MS);
    }
}

/* ---- Start and stop ---- */

static void port_free(struct metrics_port *port)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        client_close(&port->clients[i]);
    }
    listeners_close(&port->listeners);
    if (port->stop_fd >= 0) {
        close(port->stop_fd);
    }
    free(port);
}

/* Starts listening, and starts the port's thread. Returns 0, or -1 with errno. */
static int port_open(struct metrics_port *port, const struct listeners *reserved)
{
    port->stop_fd = eventfd(0, EFD_CLOEXEC);
    if (port->stop_fd < 0) {
        return -1;
    }
    if (listeners_listen(reserved, LISTEN_BACKLOG, &port->listeners) != 0) {
        return -1;
    }
    return thread_start(&port->thread, "metrics", port_run, port);
}

struct metrics_port *metrics_port_start(const char *listen, const struct metrics_port_pages *pages,
                                        const struct front_server *server, char *error_text,
                                        size_t error_text_size)
{
    struct listeners reserved;

    if (listeners_bind(listen, true, &reserved, error_text, error_text_size) != 0) {
        return NULL;
    }
    struct metrics_port *port = NULL;
    const char *cause = "out of memory";
    /* Refuse a port number of the main server. The kernel would allow sharing it, and send some of
     * that server's clients here. */
    if (server != NULL && (reserved.port == server->port || reserved.port == server->etcd_port)) {
        cause = "metrics_listen needs a port of its own";
    } else if ((port = calloc(1, sizeof(*port))) != NULL) {
        port->pages = *pages;
        if (port_open(port, &reserved) != 0) {
            cause = strerror(errno);
            port_free(port);
            port = NULL;
        }
    }
    if (port == NULL) {
        snprintf(error_text, error_text_size, "cannot listen on %s: %s", listen, cause);
    }
    listeners_close(&reserved);
    return port;
}

void metrics_port_stop(struct metrics_port *port, uint64_t drain_until)
{
    if (port != NULL) {
        port->drain_until = drain_until;
        eventfd_write(port->stop_fd, 1);
        thread_join(&port->thread);
        port_free(port);
    }
}
