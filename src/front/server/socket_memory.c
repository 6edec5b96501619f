/* Asks the kernel for the memory of a socket (socket_memory.h). A figure that the kernel does not
 * report counts as 0. */
#include "front/server/socket_memory.h"

#include "base/number.h"

#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

/* The interval between two measurements of a socket that probably has a queue, and of any other. */
#define QUEUED_MS 100
#define OTHER_MS  1000
/* The kernel's structures for one open socket. */
#define SOCKET_BYTES 4096

/* Returns the memory of the socket's queues in both directions. */
static size_t queued_bytes(int fd)
{
    uint32_t memory[SK_MEMINFO_VARS] = {0};
    socklen_t size = sizeof(memory);

    if (getsockopt(fd, SOL_SOCKET, SO_MEMINFO, memory, &size) != 0) {
        return 0;
    }
    /* TCP reports its output as queued, and a socket pair as allocated. */
    return memory[SK_MEMINFO_RMEM_ALLOC] +
           number_most(memory[SK_MEMINFO_WMEM_QUEUED], memory[SK_MEMINFO_WMEM_ALLOC]);
}

void socket_memory_measure(struct connection *connection, uint64_t now_ms)
{
    const struct connection_socket_memory before = connection->socket_memory;
    const int fd = h2o_socket_get_fd(connection->socket);
    const bool had_queue = before.bytes > SOCKET_BYTES;
    const bool may_queue = had_queue || connection->answering || connection->n_bodies_waiting > 0;

    if (now_ms - before.measured_ms < (may_queue ? QUEUED_MS : OTHER_MS)) {
        return;
    }
    const size_t queued = queued_bytes(fd);
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    const bool tells = queued > 0 && getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0;
    const uint64_t moved = info.tcpi_bytes_acked + info.tcpi_bytes_received;

    connection->socket_memory = (struct connection_socket_memory){
        .measured_ms = now_ms,
        .moved_bytes = moved,
        .bytes = SOCKET_BYTES + queued,
        .unsent_bytes = info.tcpi_notsent_bytes,
        .is_stuck = tells && had_queue && moved == before.moved_bytes};
}

void socket_memory_drop_at_close(const struct connection *connection)
{
    const struct linger resets = {.l_onoff = 1, .l_linger = 0};

    if (connection->socket_memory.unsent_bytes > 0) {
        (void)setsockopt(h2o_socket_get_fd(connection->socket), SOL_SOCKET, SO_LINGER, &resets,
                         sizeof(resets));
    }
}
