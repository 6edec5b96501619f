/* Sockets for every address of a HOST:PORT. Any thread. */
#ifndef TIERKV_RUNTIME_LISTENERS_H
#define TIERKV_RUNTIME_LISTENERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* For one name. A name with more addresses on this machine is refused. */
#define LISTENERS_MAX 16

/* All zeros: no sockets. */
struct listeners {
    size_t n;
    int fds[LISTENERS_MAX];
    uint16_t port; /* The same for all sockets */
    bool shared;
    bool ipv6_only; /* IPv6 sockets take no IPv4 connections */
};

/* Binds one socket to each address of `listen`. The sockets do not listen yet. Addresses that this
 * machine does not have are skipped, as long as another one remains. If the port is 0, the system
 * chooses one that is free at all addresses. With `shared`, more sockets may bind to the same
 * addresses (SO_REUSEPORT). Returns 0, or -1 with one sentence that names the address. */
int listeners_bind(const char *listen, bool shared, struct listeners *ret_listeners,
                   char *error_text, size_t error_text_size);
/* Opens more sockets at the addresses of shared ones, and listens on them. Returns 0, or -1 with
 * errno. */
int listeners_listen(const struct listeners *shared, int backlog, struct listeners *ret_listeners);
/* Binds a UDP socket to each address of these sockets, with the same port. Returns 0, or -1 with errno. */
int listeners_bind_udp(const struct listeners *tcp, struct listeners *ret_udp);
/* Closes the sockets and empties the struct. */
void listeners_close(struct listeners *listeners);

#endif
