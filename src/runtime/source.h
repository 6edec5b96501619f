/* Where a connection or a datagram comes from. Any thread. */
#ifndef TIERKV_RUNTIME_SOURCE_H
#define TIERKV_RUNTIME_SOURCE_H

#include <stdbool.h>
#include <stddef.h>

#define SOURCE_TEXT_BYTES 46 /* With the NUL */

struct sockaddr;

/* An IPv6 address; those of IPv4 are mapped. Zeros: not known. */
struct source {
    unsigned char bytes[16];
};

struct source source_of_address(const struct sockaddr *address);
/* The other end of a connected socket. *ret_local, which may be NULL: whether it is on this machine. */
struct source source_of_socket(int fd, bool *ret_local);
bool source_is_loopback(const struct source *source);
/* What limits count by: an IPv4 address, or the first half of an IPv6 address, which one host may own. */
struct source source_network(const struct source *source);
/* Returns the length. */
size_t source_text(const struct source *source, char ret_text[static SOURCE_TEXT_BYTES]);

#endif
