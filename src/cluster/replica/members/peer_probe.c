/* Probes a peer address with short connections, and tells from the reaction whether a node may
 * be listening there. See peer_probe.h. */
#include "cluster/replica/members/peer_probe.h"

#include "base/dial.h"
#include "cluster/replica/transfer/link.h"
#include "runtime/resolver.h"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define WAIT_SECONDS 1

/* The first probe. It is shorter than the preamble of a peer connection, so a node waits for the
 * rest. Most other servers answer it, if only with an error. */
static const char greeting[] = "GET / HTTP/1.0\r\n\r\n";
/* A TLS record with an empty ClientHello. A TLS server answers it with an alert. */
static const unsigned char empty_hello[] = {22, 3, 1, 0, 4, 1, 0, 0, 0};

/* Sends the bytes, if there are any. Returns whether the other side answers (PEER_PROBE_NO_NODE),
 * closes the connection, or stays silent for wait_ms. */
static enum peer_probe_result reaction_await(int fd, const void *bytes, size_t n, int wait_ms)
{
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    char byte;
    if (n > 0 && send(fd, bytes, n, MSG_NOSIGNAL) < 0) {
        return PEER_PROBE_HANGS_UP;
    }
    if (poll(&readable, 1, wait_ms) <= 0) {
        return PEER_PROBE_WAITS;
    }
    return recv(fd, &byte, 1, MSG_DONTWAIT) > 0 ? PEER_PROBE_NO_NODE : PEER_PROBE_HANGS_UP;
}

/* Connects to one address, sends the bytes, and returns the reaction. With `listens_first`, it
 * waits a second before it sends: a server that writes or closes in that time is not a node. */
static enum peer_probe_result socket_knock(const struct addrinfo *address, bool listens_first,
                                           const void *bytes, size_t n, int wait_ms)
{
    const struct timeval timeout = {.tv_sec = WAIT_SECONDS};
    const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return PEER_PROBE_NO_NODE;
    }
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    enum peer_probe_result result = PEER_PROBE_NO_NODE;
    if (connect(fd, address->ai_addr, address->ai_addrlen) != 0) {
        goto done;
    }
    if (listens_first && reaction_await(fd, NULL, 0, WAIT_SECONDS * 1000) != PEER_PROBE_WAITS) {
        goto done;
    }
    result = reaction_await(fd, bytes, n, wait_ms);
done:
    close(fd);
    return result;
}

/* Returns the IP addresses of the host, which the caller frees, or NULL. */
static struct addrinfo *host_resolve(const char *raft_address)
{
    struct addrinfo *found;
    struct address address;
    if (!address_parse(raft_address, &address) ||
        resolver_wait(&address, RESOLVER_FOREVER, NULL, &found) != 0) {
        return NULL;
    }
    return found;
}

/* Resolves the host, and probes each of its addresses. Returns the first result other than
 * PEER_PROBE_NO_NODE, if there is one. */
static enum peer_probe_result host_knock(const char *raft_address, bool listens_first,
                                         const void *bytes, size_t n, int wait_ms)
{
    struct addrinfo *found = host_resolve(raft_address);
    enum peer_probe_result result = PEER_PROBE_NO_NODE;
    for (const struct addrinfo *at = found; at != NULL && result == PEER_PROBE_NO_NODE;
         at = at->ai_next) {
        result = socket_knock(at, listens_first, bytes, n, wait_ms);
    }
    free(found);
    return result;
}

enum peer_probe_result peer_probe(const char *raft_address, int wait_ms)
{
    const enum peer_probe_result result =
        host_knock(raft_address, true, greeting, sizeof(greeting) - 1, wait_ms);
    const bool hangs_up_at_anything =
        result == PEER_PROBE_HANGS_UP &&
        host_knock(raft_address, false, empty_hello, sizeof(empty_hello), wait_ms) ==
            PEER_PROBE_HANGS_UP;
    return hangs_up_at_anything ? PEER_PROBE_NO_NODE : result;
}

bool peer_probe_is_admitted(const char *raft_address, const struct preamble *preamble, int wait_ms)
{
    unsigned char bytes[PREAMBLE_BYTES];
    preamble_encode(preamble, bytes);
    return host_knock(raft_address, false, bytes, sizeof(bytes), wait_ms) == PEER_PROBE_WAITS;
}

bool peer_probe_is_greeted(const char *raft_address, struct tls *tls,
                           const struct preamble *preamble, int wait_ms)
{
    struct addrinfo *found = host_resolve(raft_address);
    if (found == NULL) {
        return false;
    }
    const atomic_bool never = false;
    struct link link = {.fd = dial(found, (uint64_t)wait_ms, &never)};
    free(found);
    if (link.fd < 0) {
        return false;
    }
    const struct timeval timeout = {.tv_sec = wait_ms / 1000, .tv_usec = wait_ms % 1000 * 1000L};
    fcntl(link.fd, F_SETFL, fcntl(link.fd, F_GETFL) & ~O_NONBLOCK);
    setsockopt(link.fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    char ignored[1];
    const enum link_greeted greeted = link_greet(&link, tls, preamble, ignored, sizeof(ignored));
    link_close(&link);
    return greeted == LINK_GREETED;
}
