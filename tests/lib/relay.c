/* See relay.h. */
#include "lib/relay.h"

#include "lib/port.h"
#include "lib/test.h"
#include "lib/wire.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ENDS_MAX 64

struct relay {
    pthread_t thread;
    char address[32];
    int listener;
    _Atomic uint16_t target;
    void (*_Atomic precede)(void);
    /* Pairs of a client and its server, or -1. Then the listener */
    struct pollfd ends[ENDS_MAX + 1];
};

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void pair_close(struct pollfd *pair)
{
    for (size_t i = 0; i < 2; i++) {
        if (pair[i].fd >= 0) {
            close(pair[i].fd);
        }
        pair[i] = (struct pollfd){.fd = -1};
    }
}

static void pair_open(struct relay *relay, int client)
{
    const struct sockaddr_in to = loopback(relay->target);
    size_t i = 0;
    while (i < ENDS_MAX && relay->ends[i].fd >= 0) {
        i += 2;
    }
    if (i == ENDS_MAX) {
        close(client);
        return;
    }
    const int server = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    relay->ends[i] = (struct pollfd){.fd = client, .events = POLLIN};
    relay->ends[i + 1] = (struct pollfd){.fd = server, .events = POLLIN};
    if (server < 0 || connect(server, (const struct sockaddr *)&to, sizeof(to)) != 0) {
        pair_close(&relay->ends[i]);
    }
}

static void bytes_pass(struct relay *relay, size_t from)
{
    char bytes[4096];
    const ssize_t n = read(relay->ends[from].fd, bytes, sizeof(bytes));
    void (*precede)(void) = relay->precede;
    if (n > 0 && from % 2 == 0 && precede != NULL) {
        precede();
    }
    if (n <= 0 || !wire_write(relay->ends[from ^ 1].fd, bytes, (size_t)n)) {
        pair_close(&relay->ends[from - from % 2]);
    }
}

/* Until the listener is shut down. */
static void *relay_run(void *context)
{
    struct relay *relay = context;
    const struct pollfd *listener = &relay->ends[ENDS_MAX];
    while ((listener->revents & POLLHUP) == 0) {
        if (poll(relay->ends, ENDS_MAX + 1, -1) <= 0) {
            continue;
        }
        for (size_t i = 0; i < ENDS_MAX; i++) {
            if (relay->ends[i].revents != 0) {
                bytes_pass(relay, i);
            }
        }
        const int client =
            listener->revents == POLLIN ? accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC) : -1;
        if (client >= 0) {
            pair_open(relay, client);
        }
    }
    return NULL;
}

struct relay *relay_start(const char *target)
{
    struct relay *relay = calloc(1, sizeof(*relay));
    const uint16_t port = port_free();
    const struct sockaddr_in at = loopback(port);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    assert_non_null(relay);
    assert_true(fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0 &&
                listen(fd, ENDS_MAX) == 0);
    for (size_t i = 0; i <= ENDS_MAX; i++) {
        relay->ends[i] = (struct pollfd){.fd = i == ENDS_MAX ? fd : -1, .events = POLLIN};
    }
    snprintf(relay->address, sizeof(relay->address), "127.0.0.1:%u", port);
    relay->listener = fd;
    relay_point(relay, target);
    assert_int_equal(pthread_create(&relay->thread, NULL, relay_run, relay), 0);
    return relay;
}

const char *relay_address(const struct relay *relay)
{
    return relay->address;
}

void relay_point(struct relay *relay, const char *target)
{
    relay->target = (uint16_t)strtoul(target + strlen("127.0.0.1:"), NULL, 10);
}

void relay_precede(struct relay *relay, void (*precede)(void))
{
    relay->precede = precede;
}

void relay_stop(struct relay *relay)
{
    shutdown(relay->listener, SHUT_RDWR);
    pthread_join(relay->thread, NULL);
    for (size_t i = 0; i < ENDS_MAX; i += 2) {
        pair_close(&relay->ends[i]);
    }
    close(relay->listener);
    free(relay);
}
