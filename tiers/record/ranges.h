/* A set of key ranges. A zeroed struct record_ranges is an empty set. Not thread-safe. */
#ifndef TIERS_RECORD_RANGES_H
#define TIERS_RECORD_RANGES_H

#include <stddef.h>

/* Limit of the ranges in a set. A set that would exceed it, or that runs out of memory, covers all
 * keys instead. */
#define RECORD_RANGES_MAX 4096

struct record_bound {
    unsigned char *bytes;
    size_t len;
};

/* The keys in [from, to). An empty `to` means that the range has no end. */
struct record_range {
    struct record_bound from, to;
};

struct record_ranges {
    bool is_all; /* The set covers all keys; `items` is then empty */
    struct record_range *items;
    size_t n, capacity;
};

/* Empties the set, and frees its memory. */
void record_ranges_clear(struct record_ranges *set);
void record_ranges_add_all(struct record_ranges *set);
/* Adds the range [from, to) to the set, with copies of both bounds. */
void record_ranges_add(struct record_ranges *set, const void *from, size_t from_len, const void *to,
                       size_t to_len);
/* Moves all ranges of `other` into the set. Afterwards they are in order, and do not overlap. */
void record_ranges_take(struct record_ranges *set, struct record_ranges *other);

/* Whether the set contains the key or, with `is_prefix`, any key that begins with it. The set must
 * have been sorted by record_ranges_take. */
bool record_ranges_have(const struct record_ranges *set, const void *key, size_t key_len,
                        bool is_prefix);

#endif
