#include "lib/test.h"

#include "client/library/join.h"
#include "runtime/log.h"
#include "unit/node/joining/joiner_fixture.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define WAIT_MS_MOST 120000

/* What the joiner is told, and how often it has asked to join. */
struct membership {
    pthread_mutex_t mutex;
    pthread_cond_t told;
    unsigned n_requests;
    unsigned member_from; /* The node is a member after this many requests */
    bool is_told;         /* The joiner has read that */
};

static struct membership *current;

static void status_fill(void *context, struct replica_status *status)
{
    struct membership *membership = context;
    pthread_mutex_lock(&membership->mutex);
    membership->is_told = status->registered = membership->n_requests >= membership->member_from;
    status->leader_id = status->registered;
    pthread_cond_signal(&membership->told);
    pthread_mutex_unlock(&membership->mutex);
}

int join_really(struct tierkv_client *client, const struct tierkv_node *node,
                struct client_join join) __asm__("__real_client_join");

WRAPPED(int, client_join, struct tierkv_client *client, const struct tierkv_node *node,
        struct client_join join)
{
    pthread_mutex_lock(&current->mutex);
    current->n_requests++;
    pthread_mutex_unlock(&current->mutex);
    return join_really(client, node, join);
}

static void wait_until_told(struct membership *membership)
{
    pthread_mutex_lock(&membership->mutex);
    while (!membership->is_told) {
        pthread_cond_wait(&membership->told, &membership->mutex);
    }
    pthread_mutex_unlock(&membership->mutex);
}

/* A bound port of 127.0.0.1; nobody answers until listen() is called on the socket. */
static int bound_socket(char ret_endpoint[static 32])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, length), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &length), 0);
    snprintf(ret_endpoint, 32, "127.0.0.1:%u", (unsigned)ntohs(address.sin_port));
    return fd;
}

static struct joiner *start(const char *endpoint, struct membership *membership)
{
    static struct replica replica = {.status_fill = status_fill};
    replica.context = current = membership;
    return joiner_begin(&replica, endpoint);
}

TEST(it_asks_again_until_the_node_is_a_member)
{
    struct membership membership = {
        .mutex = PTHREAD_MUTEX_INITIALIZER, .told = PTHREAD_COND_INITIALIZER, .member_from = 2};
    char endpoint[32];
    int fd = bound_socket(endpoint);
    struct joiner *joiner = start(endpoint, &membership);
    wait_until_told(&membership);
    joiner_stop(joiner);
    assert_int_equal(membership.n_requests, 2);
    close(fd);
}

TEST(a_node_that_is_a_member_asks_nobody)
{
    struct membership membership = {
        .mutex = PTHREAD_MUTEX_INITIALIZER, .told = PTHREAD_COND_INITIALIZER, .member_from = 0};
    char endpoint[32];
    int fd = bound_socket(endpoint);
    assert_int_equal(listen(fd, 1), 0);
    struct joiner *joiner = start(endpoint, &membership);
    wait_until_told(&membership);
    joiner_stop(joiner);
    struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
    assert_int_equal(poll(&poll_fd, 1, 0), 0);
    close(fd);
}

/* The whole request: headers, and as much body as Content-Length says; or -1. */
static ssize_t read_request(int fd, char *text, size_t size)
{
    size_t length = 0;
    while (length + 1 < size) {
        struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
        if (poll(&poll_fd, 1, WAIT_MS_MOST) != 1) {
            return -1;
        }
        ssize_t n = read(fd, text + length, size - 1 - length);
        if (n <= 0) {
            return -1;
        }
        length += (size_t)n;
        text[length] = '\0';
        if (strstr(text, "}") != NULL || strstr(text, "PRI * HTTP/2") != NULL) {
            return (ssize_t)length;
        }
    }
    return -1;
}

TEST(stopping_waits_for_one_request_at_most)
{
    struct membership membership = {.mutex = PTHREAD_MUTEX_INITIALIZER,
                                    .told = PTHREAD_COND_INITIALIZER,
                                    .member_from = 1000000};
    char endpoint[32], request[4096];
    int fd = bound_socket(endpoint);
    assert_int_equal(listen(fd, 8), 0);
    struct joiner *joiner = start(endpoint, &membership);
    struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
    assert_int_equal(poll(&poll_fd, 1, WAIT_MS_MOST), 1);
    int connection = accept(fd, NULL, NULL);
    assert_true(connection >= 0);
    assert_true(read_request(connection, request, sizeof(request)) > 0);
    /* The request breaks off and nobody listens any more. */
    close(fd);
    close(connection);
    joiner_stop(joiner);
    assert_in_range(membership.n_requests, 0, 2);
}

int main(void)
{
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_LOGFMT);
    return test_run();
}
