/* Serves DNS queries over TCP.
 *
 * A connection is closed if it completes no response for CONNECTION_MS_MAX. This one timeout covers
 * idle clients, slow clients, and clients that only connect. If there are too many connections, a
 * new connection replaces the oldest.
 */
#include "front/dns/tcp.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "runtime/metrics.h"
#include "runtime/source.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONNECTIONS_MAX   128
#define CONNECTION_MS_MAX 10000
/* How long accepting pauses after the process ran out of descriptors or memory. */
#define PAUSE_MS       1000
#define LISTEN_BACKLOG 128
#define UNREAD_BYTES   8192 /* Queries that the kernel holds for a connection; TCP holds back more */
#define LENGTH_BYTES   2    /* Size of the length prefix of each message */

struct reply {
    size_t length, sent; /* Bytes in total and bytes sent so far, including the length prefix */
    uint8_t bytes[LENGTH_BYTES + DNS_MESSAGE_BYTES_MAX];
};

struct dns_connection {
    struct dns_watch watch;
    struct dns_tcp *tcp;
    TAILQ_ENTRY(dns_connection) link;
    uint64_t end_ms;
    bool is_local;
    struct reply *reply; /* The response that is being sent, or NULL */
    size_t n_read;
    uint8_t read[LENGTH_BYTES + DNS_QUERY_BYTES_MAX];
};

/* ---- Reading queries and sending responses on a connection ---- */

/* Appends the connection to the list as the newest, and restarts its timeout. */
static void connection_link(struct dns_connection *connection)
{
    connection->end_ms = clock_now_ms() + CONNECTION_MS_MAX;
    TAILQ_INSERT_TAIL(&connection->tcp->connections, connection, link);
}

static void connection_close(struct dns_connection *connection)
{
    TAILQ_REMOVE(&connection->tcp->connections, connection, link);
    connection->tcp->n_connections--;
    free(connection->reply);
    close(connection->watch.fd);
    free(connection);
}

/* Sends as much of the response as the socket accepts. Returns false if the connection is broken.
 */
static bool reply_send(struct dns_connection *connection)
{
    struct reply *reply = connection->reply;
    const ssize_t n = send(connection->watch.fd, reply->bytes + reply->sent,
                           reply->length - reply->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n < 0) {
        return errno == EAGAIN || errno == EINTR;
    }
    reply->sent += (size_t)n;
    if (reply->sent == reply->length) {
        free(reply);
        connection->reply = NULL;
        TAILQ_REMOVE(&connection->tcp->connections, connection, link);
        connection_link(connection);
    }
    return true;
}

/* Builds the response to the first buffered query, and removes that query from the buffer. Returns
 * false if memory runs out. */
static bool query_answer(struct dns_connection *connection, size_t length)
{
    struct reply *reply = malloc(sizeof(*reply));
    if (reply == NULL) {
        return false;
    }
    const size_t n = dns_answer(connection->tcp->names, connection->read + LENGTH_BYTES, length,
                                false, connection->is_local, reply->bytes + LENGTH_BYTES);
    bytes_big_endian_put(reply->bytes, n, LENGTH_BYTES);
    reply->length = LENGTH_BYTES + n;
    reply->sent = 0;
    connection->reply = reply;
    metrics_add(METRIC_DNS_QUERIES_TCP, 1);
    connection->n_read -= LENGTH_BYTES + length;
    memmove(connection->read, connection->read + LENGTH_BYTES + length, connection->n_read);
    return true;
}

/* Answers buffered queries and sends their responses until the connection would block. Returns the
 * epoll event to wait for, or UINT32_MAX if the connection must be closed. */
static uint32_t connection_advance(struct dns_connection *connection)
{
    for (;;) {
        const struct reply *reply = connection->reply;
        if (reply != NULL) {
            if (reply->length == LENGTH_BYTES || !reply_send(connection)) {
                return UINT32_MAX;
            }
            if (connection->reply != NULL) {
                return EPOLLOUT;
            }
        }
        const size_t length = bytes_big_endian_get(connection->read, LENGTH_BYTES);
        if (connection->n_read < LENGTH_BYTES) {
            return EPOLLIN;
        }
        if (length > DNS_QUERY_BYTES_MAX) {
            return UINT32_MAX;
        }
        if (connection->n_read < LENGTH_BYTES + length) {
            return EPOLLIN;
        }
        if (!query_answer(connection, length)) {
            return UINT32_MAX;
        }
    }
}

static void connection_go_on(struct dns_connection *connection)
{
    const uint32_t events = connection_advance(connection);
    if (events == UINT32_MAX ||
        dns_watch_set(connection->tcp->epoll, EPOLL_CTL_MOD, &connection->watch, events) != 0) {
        connection_close(connection);
    }
}

static void on_connection(struct dns_watch *watch, uint32_t events)
{
    struct dns_connection *connection = container_of(watch, struct dns_connection, watch);
    if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
        connection_close(connection);
        return;
    }
    if ((events & EPOLLIN) != 0) {
        const ssize_t n = recv(watch->fd, connection->read + connection->n_read,
                               sizeof(connection->read) - connection->n_read, MSG_DONTWAIT);
        if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
            connection_close(connection);
            return;
        }
        connection->n_read += n > 0 ? (size_t)n : 0;
    }
    connection_go_on(connection);
}

/* ---- Accepting connections, and closing those that time out ---- */

static void connection_open(struct dns_tcp *tcp, int fd)
{
    struct dns_connection *connection = calloc(1, sizeof(*connection));
    if (connection == NULL) {
        close(fd);
        return;
    }
    if (tcp->n_connections == CONNECTIONS_MAX) {
        connection_close(TAILQ_FIRST(&tcp->connections));
    }
    connection->watch = (struct dns_watch){fd, on_connection};
    connection->tcp = tcp;
    (void)source_of_socket(fd, &connection->is_local);
    connection_link(connection);
    tcp->n_connections++;
    if (dns_watch_set(tcp->epoll, EPOLL_CTL_ADD, &connection->watch, EPOLLIN) != 0) {
        connection_close(connection);
    }
}

static void listeners_watch(struct dns_tcp *tcp, uint32_t events)
{
    for (size_t i = 0; i < tcp->n_listeners; i++) {
        dns_watch_set(tcp->epoll, EPOLL_CTL_MOD, &tcp->listeners[i].watch, events);
    }
}

static void on_client(struct dns_watch *watch, uint32_t)
{
    struct dns_tcp *tcp = container_of(watch, struct dns_tcp_listener, watch)->tcp;
    const int fd = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
        connection_open(tcp, fd);
    } else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
        tcp->paused_until_ms = clock_now_ms() + PAUSE_MS;
        listeners_watch(tcp, 0);
    }
}

int dns_tcp_open(struct dns_tcp *tcp, int epoll, const struct listeners *listeners,
                 const struct dns_names *names)
{
    *tcp = (struct dns_tcp){.names = names, .epoll = epoll};
    TAILQ_INIT(&tcp->connections);
    for (size_t i = 0; i < listeners->n; i++) {
        struct dns_tcp_listener *listener = &tcp->listeners[tcp->n_listeners++];
        *listener = (struct dns_tcp_listener){.watch = {listeners->fds[i], on_client}, .tcp = tcp};
        (void)setsockopt(listeners->fds[i], SOL_SOCKET, SO_RCVBUF, &(int){UNREAD_BYTES},
                         sizeof(int));
        if (listeners_start(listeners->fds[i], LISTEN_BACKLOG) != 0 ||
            dns_watch_set(epoll, EPOLL_CTL_ADD, &listener->watch, EPOLLIN) != 0) {
            return -1;
        }
    }
    return 0;
}

int dns_tcp_expire(struct dns_tcp *tcp)
{
    const uint64_t now_ms = clock_now_ms();
    struct dns_connection *oldest;
    while ((oldest = TAILQ_FIRST(&tcp->connections)) != NULL && oldest->end_ms <= now_ms) {
        connection_close(oldest);
    }
    uint64_t next_ms = oldest != NULL ? oldest->end_ms : UINT64_MAX;
    if (tcp->paused_until_ms != 0 && tcp->paused_until_ms <= now_ms) {
        tcp->paused_until_ms = 0;
        listeners_watch(tcp, EPOLLIN);
    }
    if (tcp->paused_until_ms != 0 && tcp->paused_until_ms < next_ms) {
        next_ms = tcp->paused_until_ms;
    }
    return next_ms == UINT64_MAX ? -1 : (int)(next_ms - now_ms);
}

void dns_tcp_close(struct dns_tcp *tcp)
{
    while (TAILQ_FIRST(&tcp->connections) != NULL) {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a closed connection has left the list */
        connection_close(TAILQ_FIRST(&tcp->connections));
    }
}
