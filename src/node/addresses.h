/* Where a node listens, and which addresses it tells others. */
#ifndef TIERKV_NODE_ADDRESSES_H
#define TIERKV_NODE_ADDRESSES_H

#include "base/config.h"
#include "base/listeners.h"

#include <stddef.h>

struct addresses_port {
    char listen[300];          /* With the port that was chosen if it was 0. Empty: not wanted */
    struct listeners reserved; /* Holds the port until its server listens */
};

/* All zeros when the process starts. A port that was chosen is kept when the node starts again. */
struct addresses {
    struct addresses_port http, raft, consul, etcd;
    const char *http_told, *raft_told;
    char etcd_told[256]; /* Empty: there is no gRPC */
};

/* Reserves the ports of the settings, and borrows those. Returns NULL, or who cannot be served; the
 * cause is then in `error_text`. */
const char *addresses_open(struct addresses *addresses, const struct config *config,
                           char *error_text, size_t error_text_size);
/* Gives up the reservations. The texts stay. */
void addresses_release(struct addresses *addresses);

#endif
