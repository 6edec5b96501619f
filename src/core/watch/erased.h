/* Records the latest erasures. An erasure removes the earlier versions of a range of keys from the
 * history. Each event loop caches recent changes for its watchers (hub.h), and that cache may still
 * hold erased versions. So a loop checks here first, and serves an affected watcher from the
 * history instead.
 *
 * An erasure takes effect for all loops as soon as it is added. The functions are thread-safe. A
 * mutex is held only for one copy or a few comparisons. A lookup takes it only if it asks for
 * changes that precede the latest erasure.
 */
#ifndef TIERKV_CORE_WATCH_ERASED_H
#define TIERKV_CORE_WATCH_ERASED_H

#include "core/watch/ranges.h"
#include "tiers/tiers.h"

#include <pthread.h>
#include <stdatomic.h>

/* Number of erasures that are remembered. Older ones are treated as if they had covered all keys.
 */
#define ERASED_MAX 32

/* Initialize it with zeros, and the mutex with PTHREAD_MUTEX_INITIALIZER. */
struct erased {
    /* Revision of the latest erasure, or 0. May be read without the mutex. */
    _Atomic uint64_t revision;
    pthread_mutex_t mutex;
    uint64_t dropped_revision; /* Revision of the latest erasure that was evicted from `ring` */
    size_t next;
    struct erased_range {
        uint64_t revision;
        size_t from_len, to_len;
        unsigned char from[TIERS_LONG_KEY_BYTES_MAX], to[TIERS_LONG_KEY_BYTES_MAX + 1];
    } ring[ERASED_MAX];
};

/* Records an erasure of all versions of `keys` that were replaced or deleted up to `revision`.
 * `revision` must not decrease from call to call. */
void erased_add(struct erased *erased, uint64_t revision, const struct range_keys *keys);
/* Returns whether an erasure may affect the changes of `keys` after the revision `after`, or the
 * versions that those changes replaced. */
bool erased_touches(struct erased *erased, const struct range_keys *keys, uint64_t after);

#endif
