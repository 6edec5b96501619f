/* The event loop for the HTTP/2 connections of a load generator. A connection that has input or
 * output joins the list `crowd.due`, and only those connections are processed. */
#include "suite/compare/crowd_connections.h"

#include "suite/compare/tls_transport.h"
#include "tierbench/base/clock.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#define PATIENCE_MS 30000
#define READY_MAX   64

struct connection {
    struct h2_client *client;
    struct ssl_st *handshake; /* NULL unless the TLS handshake is in progress */
    bool due;                 /* The connection is in `crowd.due`, or is being processed */
    struct connection *next;
};

static struct {
    struct connection *connections, *due;
    const char *address, *token;
    bool tls;
    size_t n_handshakes; /* In progress */
    char bearer[512];
    int epoll;
} crowd;

void crowd_fail(const char *what)
{
    fprintf(stderr, "%s: %s\n", program_invocation_short_name, what);
    exit(1);
}

void *crowd_allocate(size_t n, size_t bytes)
{
    void *memory = calloc(n, bytes);

    if (memory == NULL) {
        crowd_fail("out of memory");
    }
    return memory;
}

static void connection_schedule(struct connection *connection)
{
    if (!connection->due) {
        connection->due = true;
        connection->next = crowd.due;
        crowd.due = connection;
    }
}

/* Continues the handshake, or else receives and sends. Returns whether output is left over. */
static bool connection_work(struct connection *connection)
{
    if (connection->handshake != NULL) {
        const int awaited = tls_transport_handshake(connection->handshake);
        if (awaited < 0) {
            crowd_fail("a TLS handshake failed");
        }
        if (awaited > 0) {
            return awaited == POLLOUT;
        }
        connection->handshake = NULL;
        crowd.n_handshakes--;
    }
    if (!h2_client_work(connection->client)) {
        crowd_fail("a connection ended");
    }
    return (h2_client_events(connection->client) & POLLOUT) != 0;
}

static void connections_work(void)
{
    struct connection *next = crowd.due;

    crowd.due = NULL;
    while (next != NULL) {
        struct connection *connection = next;
        next = connection->next;
        const bool has_output = connection_work(connection);
        connection->due = false;
        if (has_output) {
            connection_schedule(connection);
        }
    }
}

void crowd_open(const char *address, size_t n, bool tls, const char *token)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    signal(SIGPIPE, SIG_IGN);
    crowd.address = address;
    crowd.tls = tls;
    crowd.token = token;
    snprintf(crowd.bearer, sizeof(crowd.bearer), "Bearer %s", token);
    crowd.epoll = epoll_create1(EPOLL_CLOEXEC);
    crowd.connections = crowd_allocate(n, sizeof(*crowd.connections));
}

void crowd_connect(size_t connection)
{
    struct connection *opened = &crowd.connections[connection];
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = opened};

    if (h2_client_open(crowd.address, PATIENCE_MS, &opened->client) != 0 ||
        epoll_ctl(crowd.epoll, EPOLL_CTL_ADD, h2_client_fd(opened->client), &event) != 0) {
        crowd_fail("no connection");
    }
    if (crowd.tls) {
        opened->handshake = tls_transport_begin(opened->client);
        if (opened->handshake == NULL) {
            crowd_fail("TLS cannot be set up");
        }
        crowd.n_handshakes++;
    }
    /* Send the first bytes now, because a server waits only a few seconds for them. */
    if (connection_work(opened)) {
        connection_schedule(opened);
    }
}

void crowd_await_handshakes(void)
{
    crowd_await(&crowd.n_handshakes);
}

void crowd_submit(size_t connection, struct h2_request *request)
{
    if (crowd.token[0] != '\0') {
        request->authorization = request->grpc ? crowd.token : crowd.bearer;
    }
    if (!h2_client_submit(crowd.connections[connection].client, request)) {
        crowd_fail("a connection ended");
    }
    connection_schedule(&crowd.connections[connection]);
}

void crowd_turn(uint64_t wait_ns)
{
    struct epoll_event ready[READY_MAX];

    connections_work();
    const int n = epoll_wait(crowd.epoll, ready, READY_MAX, 0);
    if (n == 0) {
        /* Wait with ppoll(), because the timeout of epoll_wait() is in whole milliseconds. */
        struct pollfd all = {.fd = crowd.epoll, .events = POLLIN};
        ppoll(&all, 1, &(struct timespec){.tv_nsec = (long)wait_ns}, NULL);
    }
    for (int i = n; i > 0; i--) {
        connection_schedule(ready[i - 1].data.ptr);
    }
    connections_work();
}

bool crowd_is_patient(uint64_t began_ns)
{
    return clock_now_ns() - began_ns < PATIENCE_MS * (NS_PER_SECOND / 1000);
}

void crowd_await(const size_t *pending)
{
    const uint64_t began_ns = clock_now_ns();

    while (*pending > 0) {
        if (!crowd_is_patient(began_ns)) {
            crowd_fail("an answer is missing");
        }
        crowd_turn(CROWD_TURN_NS);
    }
}
