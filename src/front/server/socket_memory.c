/* Asks the kernel for the memory of a socket (socket_memory.h). A figure that the kernel does not
 * report counts as 0. */
#include "front/server/socket_memory.h"

#include "base/number.h"
#include "runtime/listeners.h"

#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

/* The interval between two measurements of a socket that is busy, and of any other. */
#define BUSY_MS    100
#define OTHER_MS   1000
#define BUSY_BYTES (64u << 10) /* A socket that holds more than this is busy */
/* A connection that moves this much may have more unsent bytes than runtime/listeners.h allows. It
 * would otherwise need a wake-up for each packet, which makes large responses cost a sixth more, and
 * it would run dry whenever the loop is late. */
#define FAST_BYTES_PER_MS (5u << 10)
/* A fast connection may have as many unsent bytes as it moves in this time. So the network's speed
 * bounds the sum of these limits. */
#define FAST_UNSENT_MS        50
#define FAST_UNSENT_BYTES_MAX (2u << 20)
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
           number_max(memory[SK_MEMINFO_WMEM_QUEUED], memory[SK_MEMINFO_WMEM_ALLOC]);
}

/* Gives a fast connection a higher limit of unsent bytes, and takes it from one that has slowed
 * down. `moved_bytes` is from a new measurement, at least BUSY_MS after the last one. */
static void unsent_limit_fit(int fd, struct loop_connection_socket_memory *memory,
                             uint64_t moved_bytes, uint64_t now_ms)
{
    const uint64_t bytes_per_ms = (moved_bytes - memory->moved_bytes) / (now_ms - memory->moved_ms);
    const bool is_fast = bytes_per_ms >= FAST_BYTES_PER_MS;
    const int limit = is_fast
                          ? (int)number_min(bytes_per_ms * FAST_UNSENT_MS, FAST_UNSENT_BYTES_MAX)
                          : LISTENERS_UNSENT_BYTES;

    if (is_fast || memory->is_fast) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &limit, sizeof(limit));
        memory->is_fast = is_fast;
    }
}

/* Returns whether the socket may have a long queue. A short response that waits for its
 * acknowledgement does not count, or a fleet's sockets would all be measured at the high rate. */
static bool connection_is_busy(const struct loop_connection *connection)
{
    const struct loop_connection_socket_memory *memory = &connection->socket_memory;

    return connection->answering || connection->n_bodies_waiting > 0 || memory->is_fast ||
           memory->unsent_bytes > 0 || memory->bytes > BUSY_BYTES;
}

void socket_memory_measure(struct loop_connection *connection, uint64_t now_ms)
{
    struct loop_connection_socket_memory *memory = &connection->socket_memory;
    const int fd = h2o_socket_get_fd(connection->socket);
    const bool had_queue = memory->bytes > SOCKET_BYTES;
    const bool is_busy = connection_is_busy(connection);
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);

    if (now_ms - memory->measured_ms < (is_busy ? BUSY_MS : OTHER_MS)) {
        return;
    }
    const size_t queued = queued_bytes(fd);
    if (memory->measured_ms == 0) {
        memory->moved_ms = now_ms - BUSY_MS; /* The connection is no older than that */
    }
    memory->measured_ms = now_ms;
    memory->bytes = SOCKET_BYTES + queued;
    memory->unsent_bytes = 0;
    memory->is_stuck = false;
    if ((queued == 0 && !is_busy) || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
        return;
    }
    const uint64_t moved_bytes = info.tcpi_bytes_acked + info.tcpi_bytes_received;
    unsent_limit_fit(fd, memory, moved_bytes, now_ms);
    memory->unsent_bytes = info.tcpi_notsent_bytes;
    memory->is_stuck = had_queue && queued > 0 && moved_bytes == memory->moved_bytes;
    memory->moved_bytes = moved_bytes;
    memory->moved_ms = now_ms;
}

void socket_memory_drop_at_close(const struct loop_connection *connection)
{
    const struct linger resets = {.l_onoff = 1, .l_linger = 0};

    if (connection->socket_memory.unsent_bytes > 0) {
        (void)setsockopt(h2o_socket_get_fd(connection->socket), SOL_SOCKET, SO_LINGER, &resets,
                         sizeof(resets));
    }
}
