/* Binds sockets to every address to which a HOST:PORT resolves. Any thread may call these
 * functions. */
#ifndef TIERKV_RUNTIME_LISTENERS_H
#define TIERKV_RUNTIME_LISTENERS_H

#include <stddef.h>
#include <stdint.h>

/* The most sockets for one host name. A name with more addresses on this machine is refused. */
#define LISTENERS_MAX 16
/* Without this limit, the kernel would hold megabytes for each client that stops reading. */
#define LISTENERS_UNSENT_BYTES (16 << 10)

/* A set of bound sockets. A zeroed struct is an empty set. */
struct listeners {
    size_t n;
    int fds[LISTENERS_MAX];
    uint16_t port; /* The port to which all the sockets are bound */
    bool shared;
    bool ipv6_only; /* IPv6 sockets take no IPv4 connections */
};

/* Binds one socket to each address of `listen`. The sockets do not listen yet. Addresses that this
 * machine does not have are skipped, as long as another one remains. If the port is 0, the system
 * chooses one that is free at all addresses. With `shared`, more sockets may bind to the same
 * addresses (SO_REUSEPORT). Returns 0, or -1 with a message in error_text that names the address.
 */
int listeners_bind(const char *listen, bool shared, struct listeners *ret_listeners,
                   char *error_text, size_t error_text_size);
/* Lets a bound socket listen for clients. Each accepted socket takes no more output while it has
 * LISTENERS_UNSENT_BYTES unsent; the write that reaches this limit may add one packet of up to
 * 64 KiB. Bytes in flight are not limited. Returns 0, or -1 with errno. */
int listeners_start(int fd, int backlog);
/* Opens a new socket at the address of each socket in `shared`, with the same socket options, and
 * calls listeners_start() for it. Returns 0, or -1 with errno. */
int listeners_listen(const struct listeners *shared, int backlog, struct listeners *ret_listeners);
/* Binds a UDP socket to the address and port of each socket in `tcp`. Returns 0, or -1 with errno.
 */
int listeners_bind_udp(const struct listeners *tcp, struct listeners *ret_udp);
/* Closes the sockets and empties the struct. */
void listeners_close(struct listeners *listeners);

#endif
