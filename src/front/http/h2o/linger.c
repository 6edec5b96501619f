/* Implements the lingering close: after its last response, a connection stays open for a while and
 * discards its input. Otherwise the kernel could reset it before the client has read the response.
 * A duplicate descriptor keeps the socket open after libh2o has closed its own. */
#include "front/http/h2o/linger.h"

#include "base/clock.h"
#include "base/number.h"
#include "front/loop/loop.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* The longest time that a connection lingers. It must suffice to upload a large body, because some
 * clients send everything before they read. */
#define LINGER_MS_MAX 10000
/* Limits on the number of lingering connections. Each event loop gets an equal part of
 * LINGERING_SHARED, clamped to LINGERING_MIN..LINGERING_MAX. A loop that exceeds its part closes
 * its oldest lingering connection. node/memory/capacity.c reserves the descriptors. */
#define LINGERING_SHARED 128
#define LINGERING_MIN    8
#define LINGERING_MAX    64
/* At shutdown, a client counts as finished only after this time without traffic. A client that has
 * received all bytes may still be reading them, and may send HTTP/2 frames in reply. */
#define QUIET_MS 250
/* The most input that is discarded per read event, so that other connections are served too. */
#define DISCARD_BYTES_MAX (4u << 20)

struct lingering {
    struct loop *loop;
    h2o_socket_t *socket;
    uint64_t until_ms;
    bool input_ended;
    h2o_linklist_t link;
};

static struct lingering *oldest_of(const struct loop *loop)
{
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a freed entry has left the list */
    return container_of(loop->lingering.list.next, struct lingering, link);
}

static void lingering_end(struct loop *loop, struct lingering *linger)
{
    h2o_socket_close(linger->socket);
    h2o_linklist_unlink(&linger->link);
    loop->lingering.n--;
    free(linger);
}

/* Discards pending input; for TCP the kernel does so without a copy. Returns the result of recv().
 * This is a separate function because tests/lib/sanitizer/tsan.supp names it. */
static __attribute__((noinline)) ssize_t bytes_discard(int fd)
{
    return recv(fd, NULL, DISCARD_BYTES_MAX, MSG_TRUNC | MSG_DONTWAIT);
}

static void on_readable(h2o_socket_t *socket, const char *error)
{
    ssize_t n = 0;

    if (error == NULL) {
        n = bytes_discard(h2o_socket_get_fd(socket));
    }
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        struct lingering *linger = socket->data;
        if (atomic_load(&linger->loop->stopping)) {
            /* The client may have closed only its sending side, and may still be reading. */
            linger->input_ended = true;
            h2o_socket_read_stop(socket);
        } else {
            lingering_end(linger->loop, linger);
        }
    }
}

void linger_prepare(struct loop_connection *connection)
{
    if (connection->lingering_fd < 0) {
        connection->lingering_fd = fcntl(h2o_socket_get_fd(connection->socket), F_DUPFD_CLOEXEC, 0);
    }
}

void linger_begin(struct loop_connection *connection)
{
    struct loop *loop = connection->loop;
    struct lingering *linger;

    if (connection->lingering_fd < 0) {
        return;
    }
    linger = malloc(sizeof(*linger));
    if (linger == NULL || shutdown(connection->lingering_fd, SHUT_WR) != 0) {
        close(connection->lingering_fd);
        free(linger);
        return;
    }
    *linger = (struct lingering){
        .loop = loop,
        .socket = h2o_evloop_socket_create(loop->context.loop, connection->lingering_fd,
                                           H2O_SOCKET_FLAG_DONT_READ),
        .until_ms = clock_now_ms() + LINGER_MS_MAX,
    };
    linger->socket->data = linger;
    h2o_linklist_insert(&loop->lingering.list, &linger->link);
    h2o_socket_read_start(linger->socket, on_readable);
    const uint64_t share =
        number_max(LINGERING_SHARED / loop->server->options.loops, LINGERING_MIN);
    if (++loop->lingering.n > number_min(share, LINGERING_MAX) && !atomic_load(&loop->stopping)) {
        lingering_end(loop, oldest_of(loop));
    }
}

void linger_check(struct loop *loop)
{
    while (loop->lingering.n > 0 && oldest_of(loop)->until_ms <= clock_now_ms() &&
           !atomic_load(&loop->stopping)) {
        lingering_end(loop, oldest_of(loop));
    }
}

bool linger_is_delivered(int fd, uint64_t stopping_ms, uint32_t quiet_ms)
{
    struct tcp_info info;
    socklen_t size = sizeof(info);
    int unacknowledged;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_state == TCP_CLOSE ||
        ioctl(fd, SIOCOUTQ, &unacknowledged) != 0) {
        return true;
    }
    if (unacknowledged > 1) { /* The FIN counts as a byte */
        const bool has_vanished =
            info.tcpi_retransmits > 1 && info.tcpi_last_ack_recv > stopping_ms;
        return has_vanished;
    }
    return info.tcpi_last_data_sent >= quiet_ms && info.tcpi_last_data_recv >= quiet_ms;
}

bool linger_settle(struct loop *loop, uint64_t stopping_ms)
{
    for (h2o_linklist_t *link = loop->lingering.list.next; link != &loop->lingering.list;) {
        struct lingering *linger = container_of(link, struct lingering, link);
        link = link->next;
        if (linger_is_delivered(h2o_socket_get_fd(linger->socket), stopping_ms,
                                linger->input_ended ? 0 : QUIET_MS)) {
            lingering_end(loop, linger);
        }
    }
    return loop->lingering.n == 0;
}

void linger_end_all(struct loop *loop)
{
    while (loop->lingering.n > 0) {
        lingering_end(loop, oldest_of(loop));
    }
}
