/* The latest changes that a front loop has got from the feed, up to a limit. They are references, so
 * that all loops share the memory. One thread. */
#ifndef TIERKV_CORE_WATCH_RECENT_H
#define TIERKV_CORE_WATCH_RECENT_H

#include "core/watch/feed.h"

#define RECENT_MAX 4096

/* Begins as zeros. */
struct recent {
    uint64_t begin; /* It has everything after this revision */
    size_t first, n, bytes;
    struct changes *ring[RECENT_MAX];
};

/* Takes over the reference. Drops the oldest if there are too many. */
void recent_add(struct recent *recent, struct changes *changes);
/* Drops all. It has what comes after that revision. */
void recent_clear(struct recent *recent, uint64_t begin);
/* The number of the first entry with changes after that revision. */
size_t recent_find(const struct recent *recent, uint64_t after);

static inline struct changes *recent_at(const struct recent *recent, size_t i)
{
    return recent->ring[(recent->first + i) % RECENT_MAX];
}

#endif
