/* The most read keys and prefixes of the last minute, from the sample of tiers/observer.h.
 * Any thread.
 *
 * A key counts for its prefixes up to the first and the second slash; a leading slash ends none.
 * A key that has no such prefix stands for itself. */
#ifndef TIERKV_CORE_MONITOR_TOP_H
#define TIERKV_CORE_MONITOR_TOP_H

#include "tiers/observer.h"

#define TOP_SLICES 6

enum top_by { TOP_BY_KEY, TOP_BY_PREFIX, TOP_TABLES };

struct top_row {
    const char *name;
    size_t name_len;
    bool is_prefix;
    uint64_t reads, reads_by_tier[TIERS_TIER_COLD + 1];
};

struct top_list {
    uint64_t since_ms;
    size_t n;
    struct top_row rows[]; /* The most read first */
};

/* Forgets everything, and frees its memory. */
void top_reset(uint64_t now_ms);
/* A tiers_observer that needs no context. */
void top_add(void *context, const struct tiers_observed *read);
/* Begins a new slice of time, and forgets the oldest of TOP_SLICES. */
void top_advance(uint64_t now_ms);
/* All names that are tracked, but no prefix whose reads all belong to one longer prefix. One block
 * from malloc; NULL: out of memory. */
struct top_list *top_list(enum top_by by);

#endif
