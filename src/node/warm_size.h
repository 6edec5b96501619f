/* Fits the defaults of warm_bytes and log_cache_bytes to the volume of the data directory. Main thread.
 *
 * The node's room is the free space plus the space of its own log and states. So the size stays the same
 * while the node fills the volume, and follows the volume's size and the files of others. */
#ifndef TIERKV_NODE_WARM_SIZE_H
#define TIERKV_NODE_WARM_SIZE_H

#include "runtime/settings/config.h"

struct warm_volume {
    bool cold_is_apart;  /* The cold tier is on another file system, so demotion makes room */
    uint64_t room_bytes; /* Known only with cold_is_apart */
};

/* Looks at the disks, and changes nothing. The directories need not exist yet. */
struct warm_volume warm_volume_measure(const struct config *config);
/* The size of the warm tier: warm_bytes if the user has set it, and otherwise at most that. No I/O. */
uint64_t warm_size_choose(const struct config *config, const struct warm_volume *volume);
/* The largest log cache for the volume, since the cache's size decides when the log's files are
 * truncated. UINT64_MAX: the user has set log_cache_bytes, or the tiers share the volume. No I/O. */
uint64_t warm_volume_log_cache_max(const struct config *config, const struct warm_volume *volume);

#endif
