/* Lists of IP networks as text: "10.0.0.0/8,fd00::/8,192.0.2.7". An IPv4 address and its
 * IPv4-mapped form (::ffff:1.2.3.4) count as the same address. Only IPv4 networks contain it; even
 * ::/0 does not. Any thread may call these functions. */
#ifndef TIERKV_RUNTIME_NETWORKS_H
#define TIERKV_RUNTIME_NETWORKS_H

#include <netinet/in.h>

#define NETWORKS_LOOPBACK  "127.0.0.0/8,::1"
#define NETWORKS_LOCALHOST "127.0.0.1,::1"

/* Returns a pointer to the first element of `list` that is not a valid network, or NULL if all are
 * valid. */
const char *networks_fault(const char *list);
/* Returns whether one of the networks contains `address`. Returns false if `address` is not an IP
 * address. */
bool networks_contain(const char *list, const char *address);
/* Whether the host is a loopback address, or localhost. */
bool networks_is_loopback(const char *host);
/* Writes the IP address as a string. The string is empty for other address families. */
void networks_address_write(const struct sockaddr *address, char ret_text[static INET6_ADDRSTRLEN]);

/* networks_own() lists the addresses of this machine's interfaces, except link-local ones, as far
 * as they fit into this many bytes. */
#define NETWORKS_OWN_BYTES 1024
void networks_own(char ret_list[static NETWORKS_OWN_BYTES]);

#endif
