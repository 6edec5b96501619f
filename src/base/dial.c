/* Connects to a host by overlapping attempts on its addresses. See dial.h.
 *
 * Each round starts a non-blocking connect() to the next address, and polls all pending attempts.
 * The first connected socket is returned, and the others are closed.
 */
#include "base/dial.h"

#include "base/clock.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

/* The next connection attempt begins after this time, or as soon as an attempt fails. */
#define STAGGER_MS 100
/* How often the caller is asked whether to go on. */
#define SLICE_MS 10
/* The limit of concurrent attempts. Further addresses wait until an attempt has failed. */
#define ATTEMPTS_MAX 64

struct attempts {
    struct pollfd sockets[ATTEMPTS_MAX];
    size_t n;
    int error; /* The errno to report if all attempts fail */
};

static void failure_note(struct attempts *attempts, int error)
{
    if (attempts->error != ECONNREFUSED) {
        attempts->error = error;
    }
}

static void attempt_begin(struct attempts *attempts, const struct addrinfo *address)
{
    const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        failure_note(attempts, errno);
        return;
    }
    if (connect(fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS) {
        failure_note(attempts, errno);
        close(fd);
        return;
    }
    attempts->sockets[attempts->n++] = (struct pollfd){.fd = fd, .events = POLLOUT};
}

/* Polls the pending attempts for at most SLICE_MS, and removes finished attempts from the list.
 * Returns a connected socket, or -1. */
static int attempts_await(struct attempts *attempts)
{
    if (attempts->n == 0 || poll(attempts->sockets, attempts->n, SLICE_MS) <= 0) {
        return -1;
    }
    for (size_t i = attempts->n; i-- > 0;) {
        if (attempts->sockets[i].revents == 0) {
            continue;
        }
        const int fd = attempts->sockets[i].fd;
        attempts->sockets[i] = attempts->sockets[--attempts->n];
        int error = 0;
        if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)}) != 0) {
            error = errno;
        }
        if (error == 0) {
            return fd;
        }
        failure_note(attempts, error);
        close(fd);
    }
    return -1;
}

int dial_while(const struct addrinfo *addresses, uint64_t timeout_ms, dial_patience *goes_on,
               void *context)
{
    const uint64_t end_ms = clock_now_ms() + timeout_ms;
    struct attempts attempts = {.error = EADDRNOTAVAIL};
    const struct addrinfo *next = addresses;
    uint64_t next_ms = 0;
    int fd = -1;
    while (fd < 0 && (next != NULL || attempts.n > 0)) {
        const bool is_cancelled = !goes_on(context);
        const uint64_t now_ms = clock_now_ms();
        if (is_cancelled || now_ms >= end_ms) {
            attempts.error = is_cancelled ? ECANCELED : ETIMEDOUT;
            break;
        }
        const size_t n_before = attempts.n;
        if (next != NULL && now_ms >= next_ms && attempts.n < ATTEMPTS_MAX) {
            attempt_begin(&attempts, next);
            next = next->ai_next;
            next_ms = attempts.n > n_before ? now_ms + STAGGER_MS : 0;
            continue;
        }
        fd = attempts_await(&attempts);
        if (attempts.n < n_before) {
            next_ms = 0;
        }
    }
    for (size_t i = 0; i < attempts.n; i++) {
        close(attempts.sockets[i].fd);
    }
    return fd >= 0 ? fd : -attempts.error;
}

static bool is_unset(void *context)
{
    const atomic_bool *const *flag = context;
    return !**flag;
}

int dial(const struct addrinfo *addresses, uint64_t timeout_ms, const atomic_bool *stopping)
{
    return dial_while(addresses, timeout_ms, is_unset, &stopping);
}
