/* See tap.h. */
#include "lib/tap.h"

#include "lib/port.h"
#include "lib/test.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ENDS_MAX           64 /* Two for a connection. Further connections are closed */
#define NARROW_PIECE_BYTES 8192

struct tap {
    const char *text;
    struct sockaddr_in target;
    char address[32];
    pthread_t thread;
    atomic_bool stops;
    _Atomic uint64_t count;
    _Atomic size_t bytes_per_second; /* 0: no limit */
    atomic_bool damages;
    pthread_mutex_t mutex; /* Guards `allowed`, and is held while bytes are taken */
    size_t allowed;
    struct pollfd fds[ENDS_MAX + 1]; /* The other end of i is i ^ 1. The last one listens */
    size_t matched[ENDS_MAX];        /* The end's last bytes are so many of the text */
};

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void connection_close(struct tap *tap, size_t end)
{
    const size_t ends[] = {end, end ^ 1};
    for (size_t i = 0; i < 2; i++) {
        if (tap->fds[ends[i]].fd >= 0) {
            close(tap->fds[ends[i]].fd);
        }
        tap->fds[ends[i]] = (struct pollfd){.fd = -1, .events = POLLIN};
        tap->matched[ends[i]] = 0;
    }
}

static void connection_accept(struct tap *tap)
{
    const int yes = 1, fd = accept4(tap->fds[ENDS_MAX].fd, NULL, NULL, SOCK_CLOEXEC);
    size_t end = 0;
    while (end < ENDS_MAX && tap->fds[end].fd >= 0) {
        end += 2;
    }
    if (fd < 0) {
        return;
    }
    if (end == ENDS_MAX) {
        close(fd);
        return;
    }
    const int other = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    tap->fds[end].fd = fd;
    tap->fds[end + 1].fd = other;
    if (other < 0 ||
        connect(other, (const struct sockaddr *)&tap->target, sizeof(tap->target)) != 0) {
        connection_close(tap, end);
        return;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
    setsockopt(other, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
}

static void bytes_pass(struct tap *tap, size_t end)
{
    char bytes[65536];
    const size_t rate = tap->bytes_per_second,
                 piece = rate > 0 ? NARROW_PIECE_BYTES : sizeof(bytes);
    pthread_mutex_lock(&tap->mutex);
    const size_t most = tap->allowed < piece ? tap->allowed : piece;
    const ssize_t n = most > 0 ? recv(tap->fds[end].fd, bytes, most, 0) : 0;
    tap->allowed -= n > 0 && tap->allowed != SIZE_MAX ? (size_t)n : 0;
    pthread_mutex_unlock(&tap->mutex);
    if (most == 0) {
        usleep(2000);
        return;
    }
    size_t *matched = &tap->matched[end];
    for (ssize_t i = 0; i < n; i++) {
        *matched = bytes[i] == tap->text[*matched] ? *matched + 1 : bytes[i] == tap->text[0];
        if (tap->text[*matched] == '\0') {
            tap->count++;
            *matched = 0;
            if (atomic_exchange(&tap->damages, false)) {
                bytes[i] ^= 1;
            }
        }
    }
    if (n > 0 && rate > 0) {
        usleep((useconds_t)((size_t)n * 1000000 / rate));
    }
    if (n <= 0 || send(tap->fds[end ^ 1].fd, bytes, (size_t)n, MSG_NOSIGNAL) != n) {
        connection_close(tap, end);
    }
}

static void *tap_run(void *argument)
{
    struct tap *tap = argument;
    while (!tap->stops) {
        if (poll(tap->fds, ENDS_MAX + 1, 50) <= 0) {
            continue;
        }
        for (size_t end = 0; end < ENDS_MAX; end++) {
            if (tap->fds[end].revents != 0) {
                bytes_pass(tap, end);
            }
        }
        if (tap->fds[ENDS_MAX].revents != 0) {
            connection_accept(tap);
        }
    }
    return NULL;
}

struct tap *tap_open(const char *target, const char *text)
{
    struct tap *tap = calloc(1, sizeof(*tap));
    assert_non_null(tap);
    const uint16_t port = port_free();
    const struct sockaddr_in name = loopback(port);
    const int yes = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_true(fd >= 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(fd, ENDS_MAX), 0);
    pthread_mutex_init(&tap->mutex, NULL);
    tap->allowed = SIZE_MAX;
    tap->text = text;
    tap->target = loopback((uint16_t)strtoul(strchr(target, ':') + 1, NULL, 10));
    snprintf(tap->address, sizeof(tap->address), "127.0.0.1:%u", port);
    for (size_t i = 0; i <= ENDS_MAX; i++) {
        tap->fds[i] = (struct pollfd){.fd = i < ENDS_MAX ? -1 : fd, .events = POLLIN};
    }
    assert_int_equal(pthread_create(&tap->thread, NULL, tap_run, tap), 0);
    return tap;
}

const char *tap_address(const struct tap *tap)
{
    return tap->address;
}

uint64_t tap_take_count(struct tap *tap)
{
    return atomic_exchange(&tap->count, 0);
}

void tap_allow(struct tap *tap, size_t bytes)
{
    pthread_mutex_lock(&tap->mutex);
    tap->allowed = bytes;
    pthread_mutex_unlock(&tap->mutex);
}

void tap_narrow(struct tap *tap, size_t bytes_per_second)
{
    tap->bytes_per_second = bytes_per_second;
}

void tap_damage(struct tap *tap)
{
    tap->damages = true;
}

void tap_close(struct tap *tap)
{
    tap->stops = true;
    pthread_join(tap->thread, NULL);
    for (size_t end = 0; end < ENDS_MAX; end += 2) {
        connection_close(tap, end);
    }
    close(tap->fds[ENDS_MAX].fd);
    pthread_mutex_destroy(&tap->mutex);
    free(tap);
}
