/* Where a node listens, and which addresses it tells others. Main thread. */
#ifndef TIERKV_NODE_ADDRESSES_H
#define TIERKV_NODE_ADDRESSES_H

#include "runtime/listeners.h"
#include "runtime/settings/config.h"

#include <stddef.h>
#include <stdint.h>

struct addresses_port {
    char listen[300];          /* With the port that was chosen if it was 0. Empty: not wanted */
    struct listeners reserved; /* Holds the port until its server listens */
};

/* All zeros when the process starts. A port that was chosen is kept when the node starts again. */
struct addresses {
    struct addresses_port http, raft, consul, etcd, metrics;
    const char *http_told, *raft_told;
    char etcd_told[256]; /* Empty: there is no gRPC */
};

/* Waits for the addresses of the names to listen on, so that no later step of the start waits for them. Returns 0; 1: a
 * signal asks to stop; or -1 after logging the name that has none. */
int addresses_look_up(const struct config *config);
/* Reserves the ports of the settings, and borrows those. Returns NULL, or who cannot be served; the
 * cause is then in `error_text`. */
const char *addresses_open(struct addresses *addresses, const struct config *config,
                           char *error_text, size_t error_text_size);
/* Gives up the reservations. The texts stay. */
void addresses_release(struct addresses *addresses);

/* Checks that the process can listen on every address of HOST:PORT, and that nobody else does.
 * Listeners with SO_REUSEPORT would not notice that.
 *
 * If the port is 0, it chooses one that is free at all addresses. So the node can tell others its
 * address before it listens. The sockets in *ret_reserved keep the port for listeners with
 * SO_REUSEPORT or SO_REUSEADDR. They never listen themselves. The port stays reserved until
 * *ret_reserved is closed. With a given port *ret_reserved is empty.
 *
 * ret_address gets the address with the port. Returns 0, or -1 with one sentence.
 */
int listen_reserve(const char *listen, char *ret_address, size_t address_size,
                   struct listeners *ret_reserved, char *error_text, size_t error_text_size);

/* Raises the limit of open descriptors as far as this user may, and returns it. */
uint64_t descriptors_raise(void);

#endif
