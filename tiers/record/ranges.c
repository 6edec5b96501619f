/* A set of key ranges, stored in an array (record/ranges.h). record_ranges_take sorts the array and
 * merges overlapping ranges, so that record_ranges_have can use binary search. Nothing fails:
 * without memory, the set covers all keys instead. */
#include "record/ranges.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "tiers/tiers.h"

#include <stdlib.h>

/* Bounds are truncated to this length. Further bytes cannot change a comparison with a valid key.
 */
#define BOUND_BYTES_MAX (TIERS_LONG_KEY_BYTES_MAX + 1)

static void range_free(struct record_range *range)
{
    free(range->from.bytes);
    free(range->to.bytes);
}

void record_ranges_clear(struct record_ranges *set)
{
    for (size_t i = 0; i < set->n; i++) {
        range_free(&set->items[i]);
    }
    free(set->items);
    set->items = NULL;
    set->n = set->capacity = 0;
    set->is_all = false;
}

void record_ranges_add_all(struct record_ranges *set)
{
    record_ranges_clear(set);
    set->is_all = true;
}

/* Appends a range, and takes ownership of its bounds. If the set is full or memory has run out, the
 * set covers all keys instead. */
static void range_add(struct record_ranges *set, struct record_range *range)
{
    if (set->is_all || set->n == RECORD_RANGES_MAX || range->from.bytes == NULL ||
        range->to.bytes == NULL || !array_reserve(&set->items, &set->capacity, set->n + 1)) {
        range_free(range);
        record_ranges_add_all(set);
    } else {
        set->items[set->n++] = *range;
    }
}

static struct record_bound bound_copy(const void *bytes, size_t len)
{
    struct record_bound bound = {.len = number_min(len, BOUND_BYTES_MAX)};
    bound.bytes = malloc(bound.len + 1);
    if (bound.bytes != NULL && bound.len > 0) {
        memcpy(bound.bytes, bytes, bound.len);
    }
    return bound;
}

void record_ranges_add(struct record_ranges *set, const void *from, size_t from_len, const void *to,
                       size_t to_len)
{
    if (to_len == 0 || key_compare(from, from_len, to, to_len) < 0) {
        struct record_range range = {bound_copy(from, from_len), bound_copy(to, to_len)};
        range_add(set, &range);
    }
}

static int from_compare(const void *a, const void *b)
{
    const struct record_range *x = a, *y = b;
    return key_compare(x->from.bytes, x->from.len, y->from.bytes, y->from.len);
}

static bool ends_behind(const struct record_range *range, const void *key, size_t key_len)
{
    return range->to.len == 0 || key_compare(range->to.bytes, range->to.len, key, key_len) > 0;
}

static void overlaps_join(struct record_ranges *set)
{
    size_t n = 1;
    for (size_t i = 1; i < set->n; i++) {
        struct record_range *last = &set->items[n - 1], next = set->items[i];
        if (!ends_behind(last, next.from.bytes, next.from.len)) {
            set->items[n++] = next;
            continue;
        }
        if (last->to.len > 0 && ends_behind(&next, last->to.bytes, last->to.len)) {
            const struct record_bound earlier = last->to;
            last->to = next.to;
            next.to = earlier;
        }
        range_free(&next);
    }
    set->n = n;
}

void record_ranges_take(struct record_ranges *set, struct record_ranges *other)
{
    if (other->is_all) {
        record_ranges_add_all(set);
    }
    for (size_t i = 0; i < other->n; i++) {
        range_add(set, &other->items[i]);
    }
    other->n = 0;
    record_ranges_clear(other);
    if (set->n > 1) {
        qsort(set->items, set->n, sizeof(*set->items), from_compare);
        overlaps_join(set);
    }
}

static bool ends_before(const void *range, const void *context)
{
    const struct tiers_key *key = context;
    return !ends_behind(range, key->bytes, key->len);
}

bool record_ranges_have(const struct record_ranges *set, const void *key, size_t key_len,
                        bool is_prefix)
{
    const struct tiers_key wanted = {key, key_len};
    const size_t i = array_count_before(set->items, set->n, ends_before, &wanted);
    if (i == set->n) {
        return set->is_all;
    }
    const struct record_bound *from = &set->items[i].from;
    return key_compare(from->bytes, is_prefix ? number_min(from->len, key_len) : from->len, key,
                       key_len) <= 0;
}
