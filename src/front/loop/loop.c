/* Helpers for an event loop: its cached copy of the replica's status, polling of extra descriptors,
 * aborting a connection, and pauses between warnings. */
#include "front/loop/loop.h"

#include "base/clock.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/socket.h>

/* How long loop_state_age_ms() uses its cached value before it asks the replica again. */
#define AGE_RENEW_MS     5
#define WARNING_PAUSE_MS 60000

/* Copies the replica's status into loop->view. Not inlined, so that the fast path of
 * loop_view_renew() needs no stack space for the status. */
__attribute__((noinline)) static void view_read(struct loop *loop)
{
    const struct replica *replica = loop->server->options.replica;
    struct replica_status status;

    replica_status(replica, &status);
    loop->view.known = true;
    loop->view.version = status.version;
    loop->view.role = status.role;
    loop->view.is_removed = replica_is_held_up(&status, REPLICA_OBSTACLE_REMOVED);
    const char *shut_cause = replica_shut_cause(&status);
    snprintf(loop->view.shut_cause, sizeof(loop->view.shut_cause), "%s",
             shut_cause != NULL ? shut_cause : "");
    loop->view.leader_len = (size_t)snprintf(loop->view.leader, sizeof(loop->view.leader), "%s",
                                             status.leader_http_address);
    loop->view.term_len =
        (size_t)snprintf(loop->view.term, sizeof(loop->view.term), "%" PRIu64, status.term);
}

void loop_view_renew(struct loop *loop)
{
    if (!loop->view.known ||
        replica_status_version(loop->server->options.replica) != loop->view.version) {
        view_read(loop);
    }
}

uint64_t loop_state_age_ms(struct loop *loop)
{
    const struct replica *replica = loop->server->options.replica;
    const uint64_t now = clock_now_ms();
    struct replica_status status;

    if (now - loop->age.renewed_ms >= AGE_RENEW_MS || loop->age.ms == UINT64_MAX) {
        replica_status(replica, &status);
        loop->age.renewed_ms = now;
        loop->age.ms = status.state_age_ms;
        loop->age.is_sole_leader = status.leads && status.n_voters == 1;
    }
    if (loop->age.is_sole_leader) {
        return 0;
    }
    return loop->age.ms == UINT64_MAX ? UINT64_MAX : loop->age.ms + (now - loop->age.renewed_ms);
}

bool loop_lacks_state(struct loop *loop)
{
    struct replica_status status;

    loop_view_renew(loop);
    if (loop->view.role != REPLICA_JOINING) {
        return false;
    }
    replica_status(loop->server->options.replica, &status);
    return status.applied_index == 0;
}

bool loop_is_shut(struct loop *loop)
{
    loop_view_renew(loop);
    return *loop->view.shut_cause != '\0';
}

h2o_socket_t *loop_descriptor_watch(struct loop *loop, int fd, h2o_socket_cb callback)
{
    int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    h2o_socket_t *socket;

    if (copy < 0) {
        return NULL;
    }
    socket = h2o_evloop_socket_create(loop->context.loop, copy, H2O_SOCKET_FLAG_DONT_READ);
    socket->data = loop;
    h2o_socket_read_start(socket, callback);
    return socket;
}

void loop_connection_cut(struct loop_connection *connection)
{
    connection->cut = true;
    shutdown(h2o_socket_get_fd(connection->socket), SHUT_RDWR);
}

bool loop_warning_is_due(uint64_t *warned_ms)
{
    const uint64_t now_ms = clock_now_ms();

    if (*warned_ms != 0 && now_ms - *warned_ms < WARNING_PAUSE_MS) {
        return false;
    }
    *warned_ms = now_ms;
    return true;
}
