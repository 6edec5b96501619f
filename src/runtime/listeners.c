/* Binds one socket to each address of a host name. A name may have several addresses: `localhost`
 * is 127.0.0.1 and ::1. Clients may try any of them, so a server must listen on all. */
#include "runtime/listeners.h"

#include "base/file.h"
#include "runtime/resolver.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* The most attempts to get a free port from the kernel for port 0. A port that is free at the first
 * address may be taken at the next one. */
#define PORTS_TRIED_MAX 100

union socket_name {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static socklen_t name_bytes(const union socket_name *name)
{
    return name->any.sa_family == AF_INET6 ? sizeof(name->v6) : sizeof(name->v4);
}

static union socket_name socket_name_of(const struct addrinfo *info, uint16_t port)
{
    union socket_name name = {.v6 = {0}};
    memcpy(&name, info->ai_addr, info->ai_addrlen < sizeof(name) ? info->ai_addrlen : sizeof(name));
    if (name.any.sa_family == AF_INET6) {
        name.v6.sin6_port = htons(port);
    } else {
        name.v4.sin_port = htons(port);
    }
    return name;
}

static bool same_address(const union socket_name *one, const union socket_name *other)
{
    if (one->any.sa_family != other->any.sa_family) {
        return false;
    }
    if (one->any.sa_family == AF_INET) {
        return one->v4.sin_addr.s_addr == other->v4.sin_addr.s_addr;
    }
    return IN6_ARE_ADDR_EQUAL(&one->v6.sin6_addr, &other->v6.sin6_addr) &&
           one->v6.sin6_scope_id == other->v6.sin6_scope_id;
}

/* Whether the address of `info` occurs earlier in the list `all`. /etc/hosts may list the same
 * address twice for a name. */
static bool is_repeated(const struct addrinfo *all, const struct addrinfo *info)
{
    const union socket_name name = socket_name_of(info, 0);
    for (const struct addrinfo *earlier = all; earlier != info; earlier = earlier->ai_next) {
        const union socket_name other = socket_name_of(earlier, 0);
        if (same_address(&name, &other)) {
            return true;
        }
    }
    return false;
}

static bool has_ipv4(const struct addrinfo *all)
{
    while (all != NULL && all->ai_family != AF_INET) {
        all = all->ai_next;
    }
    return all != NULL;
}

static int sharing_set(int fd, int shared)
{
    const int on = 1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0) {
        return -1;
    }
    return setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &shared, sizeof(shared));
}

static int bind_exactly(int fd, const union socket_name *name, int ipv6_only)
{
    if (name->any.sa_family == AF_INET6 &&
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &ipv6_only, sizeof(ipv6_only)) != 0) {
        return -1;
    }
    return bind(fd, &name->any, name_bytes(name));
}

/* Binds a new socket to `name`, and adds it to `listeners`. Returns 0, or -1 with errno.
 *
 * Pass `exclusive` if the kernel chooses the port. No other socket may already use that port, so
 * SO_REUSEADDR and SO_REUSEPORT are then set only after the bind.
 */
static int listener_add(struct listeners *listeners, const union socket_name *name, bool exclusive)
{
    union socket_name bound = {.v6 = {0}};
    socklen_t length = sizeof(bound);
    int fd = socket(name->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    if ((!exclusive && sharing_set(fd, listeners->shared) != 0) ||
        bind_exactly(fd, name, listeners->ipv6_only) != 0 ||
        (exclusive && sharing_set(fd, listeners->shared) != 0) ||
        getsockname(fd, &bound.any, &length) != 0) {
        return file_close(fd, -1);
    }
    listeners->port =
        ntohs(bound.any.sa_family == AF_INET6 ? bound.v6.sin6_port : bound.v4.sin_port);
    listeners->fds[listeners->n++] = fd;
    return 0;
}

/* Binds a socket to each address in `all`, and skips addresses that this machine does not have.
 * Returns 0, or -1 with errno and *ret_failed. After a failure all sockets are closed. */
static int bind_all(const struct addrinfo *all, uint16_t port, struct listeners *listeners,
                    const struct addrinfo **ret_failed)
{
    int error = 0;
    listeners->port = port;
    for (const struct addrinfo *info = all; info != NULL; info = info->ai_next) {
        if (is_repeated(all, info)) {
            continue;
        }
        const union socket_name name = socket_name_of(info, listeners->port);
        if (listeners->n == LISTENERS_MAX) {
            errno = E2BIG;
        } else if (listener_add(listeners, &name, port == 0) == 0) {
            continue;
        }
        const bool is_foreign = errno == EADDRNOTAVAIL || errno == EAFNOSUPPORT;
        if (error == 0 || !is_foreign) {
            error = errno;
            *ret_failed = info;
        }
        if (!is_foreign) {
            listeners_close(listeners);
            break;
        }
    }
    errno = error;
    return listeners->n > 0 ? 0 : -1;
}

static void explain(const char *listen, const struct addrinfo *failed, uint16_t port, int error,
                    char *error_text, size_t error_text_size)
{
    char host[INET6_ADDRSTRLEN + 32] = "?", numeric[sizeof(host) + 16];
    const char *cause = error == E2BIG ? "the name has too many addresses" : strerror(error);
    getnameinfo(failed->ai_addr, failed->ai_addrlen, host, sizeof(host), NULL, 0, NI_NUMERICHOST);
    snprintf(numeric, sizeof(numeric), failed->ai_family == AF_INET6 ? "[%s]:%u" : "%s:%u", host,
             port);
    if (strcmp(numeric, listen) == 0) {
        snprintf(error_text, error_text_size, "cannot listen on %s: %s", listen, cause);
    } else {
        snprintf(error_text, error_text_size, "cannot listen on %s (%s): %s", listen, numeric,
                 cause);
    }
}

int listeners_bind(const char *listen, bool shared, struct listeners *ret_listeners,
                   char *error_text, size_t error_text_size)
{
    struct addrinfo *all;
    struct address address;
    if (!address_parse(listen, &address)) {
        snprintf(error_text, error_text_size, "%s is not HOST:PORT", listen);
        return -1;
    }
    int error = resolver_wait(&address, RESOLVER_FOREVER, NULL, &all);
    if (error != 0) {
        snprintf(error_text, error_text_size, "cannot listen on %s: %s", listen,
                 gai_strerror(error));
        return -1;
    }
    /* Set IPV6_V6ONLY if the name also has an IPv4 address. A socket for [::] would otherwise
     * accept IPv4 too, and conflict with the IPv4 socket. */
    struct listeners listeners = {.shared = shared, .ipv6_only = has_ipv4(all)};
    const struct addrinfo *failed = all;
    int tried = 0;
    do {
        error = bind_all(all, address.port, &listeners, &failed) == 0 ? 0 : errno;
    } while (error == EADDRINUSE && address.port == 0 && ++tried < PORTS_TRIED_MAX);
    if (error == 0) {
        *ret_listeners = listeners;
    } else {
        explain(listen, failed, address.port, error, error_text, error_text_size);
    }
    free(all);
    return error == 0 ? 0 : -1;
}

int listeners_start(int fd, int backlog)
{
    const int unsent_bytes = LISTENERS_UNSENT_BYTES;

    /* Accepted sockets inherit the option. A kernel without it still serves. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof(unsent_bytes));
    return listen(fd, backlog);
}

int listeners_listen(const struct listeners *shared, int backlog, struct listeners *ret_listeners)
{
    struct listeners listeners = {.shared = shared->shared};
    for (size_t i = 0; i < shared->n; i++) {
        union socket_name name = {.v6 = {0}};
        socklen_t length = sizeof(name);
        /* Read IPV6_V6ONLY from each socket, because the sockets may belong to different host
         * names. */
        int ipv6_only = 0;
        socklen_t size = sizeof(ipv6_only);
        (void)getsockopt(shared->fds[i], IPPROTO_IPV6, IPV6_V6ONLY, &ipv6_only, &size);
        listeners.ipv6_only = ipv6_only != 0;
        if (getsockname(shared->fds[i], &name.any, &length) != 0 ||
            listener_add(&listeners, &name, false) != 0 ||
            listeners_start(listeners.fds[i], backlog) != 0) {
            listeners_close(&listeners);
            return -1;
        }
    }
    *ret_listeners = listeners;
    return 0;
}

int listeners_bind_udp(const struct listeners *tcp, struct listeners *ret_udp)
{
    struct listeners udp = {.port = tcp->port, .ipv6_only = tcp->ipv6_only};
    while (udp.n < tcp->n) {
        union socket_name name = {.v6 = {0}};
        socklen_t length = sizeof(name);
        int fd = -1;
        if (getsockname(tcp->fds[udp.n], &name.any, &length) == 0) {
            fd = socket(name.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        }
        if (fd >= 0) {
            udp.fds[udp.n++] = fd;
        }
        /* Bind without SO_REUSEADDR, which for UDP would let two programs share the port. */
        if (fd < 0 || bind_exactly(fd, &name, udp.ipv6_only) != 0) {
            listeners_close(&udp);
            return -1;
        }
    }
    *ret_udp = udp;
    return 0;
}

void listeners_close(struct listeners *listeners)
{
    while (listeners->n > 0) {
        (void)file_close(listeners->fds[--listeners->n], -1); /* Keeps errno */
    }
}
