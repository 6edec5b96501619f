/* The IP address that a connection or a datagram comes from. Any thread. */
#ifndef TIERKV_RUNTIME_SOURCE_H
#define TIERKV_RUNTIME_SOURCE_H

#include <stddef.h>

#define SOURCE_TEXT_BYTES 46 /* The longest address as a string, with its NUL */

struct sockaddr;

/* An IPv6 address, or an IPv4-mapped one. All zeros if the address is unknown. */
struct source {
    unsigned char bytes[16];
};

struct source source_of_address(const struct sockaddr *address);
/* Returns the address of a connected socket's peer. Unless `ret_local` is NULL, it receives whether
 * the peer is on this machine. */
struct source source_of_socket(int fd, bool *ret_local);
bool source_is_loopback(const struct source *source);
/* Returns the part of the address by which rate limits count clients: a whole IPv4 address, or the
 * first 64 bits of an IPv6 address, since one host may own that network. */
struct source source_network(const struct source *source);
/* Writes the address as a string, and returns its length. */
size_t source_text(const struct source *source, char ret_text[static SOURCE_TEXT_BYTES]);

#endif
