/* The keys of one watch: a sorted list of ranges that do not overlap. A set does not change once it
 * is made, so any thread may read it. */
#ifndef TIERKV_CORE_WATCH_RANGE_SET_H
#define TIERKV_CORE_WATCH_RANGE_SET_H

#include "core/watch/ranges.h"

struct range_set {
    struct range_keys span; /* The smallest range that covers all parts */
    const struct range_keys *parts;
    size_t n; /* At least 1 */
};

/* Makes the set of all keys in `n` ranges, of which none is empty. Sorts `ranges` in place, and
 * joins those that overlap. The result points to that array. */
struct range_set range_set_make(struct range_keys *ranges, size_t n);
/* Returns the index of the first part that ends after `key`, or set->n if there is none. */
size_t range_set_seek(const struct range_set *set, const void *key, size_t key_len);
bool range_set_contains(const struct range_set *set, const void *key, size_t key_len);
/* Returns whether any key is both in the set and in `keys`. */
bool range_set_overlaps(const struct range_set *set, const struct range_keys *keys);

#endif
