/* Tracks the busiest keys and prefixes of the last minute, from samples. The functions are
 * thread-safe.
 *
 * The key a/b/c/d counts for the prefixes a/, a/b/ and a/b/c/. A leading slash does not end a
 * prefix. A key without any such prefix appears in the list of prefixes under its own name. A key
 * with more than TOP_DEPTH_MAX prefixes counts for the first TOP_DEPTH_MAX - 1, and for the longest.
 */
#ifndef TIERKV_CORE_MONITOR_TOP_H
#define TIERKV_CORE_MONITOR_TOP_H

#include "tiers/observer.h"

#define TOP_SLICES    6
#define TOP_DEPTH_MAX 16

/* Each kind of load has its own lists, so that many reads hide no writer. */
enum top_load { TOP_READS, TOP_ABSENT_READS, TOP_WRITES, TOP_LOADS };
enum top_by { TOP_BY_KEY, TOP_BY_PREFIX, TOP_TABLES };

struct top_row {
    const char *name;
    size_t name_len;
    bool is_prefix;
    unsigned depth; /* 1 for a/, 2 for a/b/, at most TOP_DEPTH_MAX; 0 for a key */
    uint64_t count;
    uint64_t count_by_tier[TIERS_TIER_COLD + 1]; /* Has a meaning only for TOP_READS */
};

struct top_list {
    uint64_t since_ms;
    size_t n;
    struct top_row rows[]; /* Sorted by `count`, highest first */
};

/* Drops all samples, and frees the tracked names. */
void top_reset(uint64_t now_ms);
/* Count one sampled read, of a stored or an absent key. These are tiers_observer callbacks;
 * `context` is unused. */
void top_read_add(void *context, const struct tiers_observed *read);
void top_absent_read_add(void *context, const struct tiers_observed *read);
/* Counts one put or delete. It takes the sample itself, so call it for every changed key. */
void top_write_add(const void *key, size_t key_len);
/* Starts a new time slice, and drops the samples of the oldest of the TOP_SLICES slices. */
void top_advance(uint64_t now_ms);
/* Returns all tracked keys or prefixes. Omits a prefix whose load all belongs to one longer prefix.
 * The caller frees the result with a single free(). Returns NULL if out of memory. */
struct top_list *top_list(enum top_load load, enum top_by by);

#endif
