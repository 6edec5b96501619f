/* The latest erasures of earlier versions, for the hubs of all front loops. A hub may still have such versions among
 * its recent changes. So it asks here first, and sends the watcher to the history, which knows what is left.
 *
 * An erasure counts for all loops as soon as it is added. Any thread; a mutex is held for a copy or a few
 * comparisons, and only if a watcher is behind an erasure. */
#ifndef TIERKV_CORE_WATCH_ERASED_H
#define TIERKV_CORE_WATCH_ERASED_H

#include "core/watch/ranges.h"
#include "tiers/tiers.h"

#include <pthread.h>
#include <stdatomic.h>

/* Older erasures count as if they had covered all keys. */
#define ERASED_MAX 32

struct erased {
    _Atomic uint64_t
        revision; /* Of the last erasure; 0: there was none. May be read without the mutex */
    pthread_mutex_t mutex;
    uint64_t dropped_revision; /* Of the last one that has left the ring */
    size_t next;
    struct erased_range {
        uint64_t revision;
        size_t from_len, to_len;
        unsigned char from[TIERS_LONG_KEY_BYTES_MAX], to[TIERS_LONG_KEY_BYTES_MAX + 1];
    } ring[ERASED_MAX];
};

/* `erased` begins as zeros. */
void erased_open(struct erased *erased);
void erased_close(struct erased *erased);

/* The versions of these keys that were replaced or deleted by that revision are erased. Revisions do not fall. */
void erased_add(struct erased *erased, uint64_t revision, const struct range_keys *keys);
/* Whether changes of these keys after that revision, or the versions before them, may be erased. */
bool erased_touches(struct erased *erased, const struct range_keys *keys, uint64_t after);

#endif
