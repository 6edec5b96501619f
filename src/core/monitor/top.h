/* Tracks the most read keys and prefixes of the last minute, from the sampled reads of
 * tiers/observer.h. The functions are thread-safe.
 *
 * A read of a/b/c/d counts for the prefixes up to the first and the second slash: a/ and a/b/. A
 * leading slash does not end a prefix. A key without any such prefix appears in the list of
 * prefixes under its own name.
 */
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
    struct top_row rows[]; /* Sorted by `reads`, highest first */
};

/* Drops all samples, and frees the tracked names. */
void top_reset(uint64_t now_ms);
/* Counts one sampled read. This is a tiers_observer callback; `context` is unused. */
void top_add(void *context, const struct tiers_observed *read);
/* Starts a new time slice, and drops the samples of the oldest of the TOP_SLICES slices. */
void top_advance(uint64_t now_ms);
/* Returns all tracked keys or prefixes. Omits a prefix whose reads all belong to one longer prefix.
 * The caller frees the result with a single free(). Returns NULL if out of memory. */
struct top_list *top_list(enum top_by by);

#endif
