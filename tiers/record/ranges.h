/* A set of ranges of keys. Pure; one thread at a time. Zeroed means empty. */
#ifndef TIERS_RECORD_RANGES_H
#define TIERS_RECORD_RANGES_H

#include <stdbool.h>
#include <stddef.h>

/* A set that would have more, or that lacks memory, covers all keys instead. */
#define KEY_RANGES_MAX 4096

struct key_bound {
    unsigned char *bytes;
    size_t len;
};

/* From `from` up to, but without, `to`. An empty `to`: no end. */
struct key_range {
    struct key_bound from, to;
};

struct key_ranges {
    bool is_all; /* Then it has no items */
    struct key_range *items;
    size_t n, capacity;
};

/* Empties the set, and frees its memory. */
void key_ranges_clear(struct key_ranges *set);
void key_ranges_add_all(struct key_ranges *set);
/* Copies the bounds. */
void key_ranges_add(struct key_ranges *set, const void *from, size_t from_len, const void *to,
                    size_t to_len);
/* Moves all ranges of `other` into the set. Afterwards they are in order, and do not overlap. */
void key_ranges_take(struct key_ranges *set, struct key_ranges *other);

/* Call it after key_ranges_take. Whether the set has the key; with `is_prefix`, any key that begins so. */
bool key_ranges_have(const struct key_ranges *set, const void *key, size_t key_len, bool is_prefix);

#endif
