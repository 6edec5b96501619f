/* Makes a sorted list of ranges, and finds keys in it by binary search. */
#include "core/watch/range_set.h"

#include "base/key.h"

#include <assert.h>
#include <stdlib.h>

static int beginnings_compare(const void *left, const void *right)
{
    const struct range_keys *a = left, *b = right;
    return key_compare(a->from, a->from_len, b->from, b->from_len);
}

struct range_set range_set_make(struct range_keys *ranges, size_t n)
{
    assert(n > 0);
    qsort(ranges, n, sizeof(*ranges), beginnings_compare);
    struct range_keys *last = ranges;
    for (const struct range_keys *next = ranges + 1; next < ranges + n; next++) {
        if (!range_ends_after(last, next->from, next->from_len)) {
            *++last = *next;
        } else if (last->to_len > 0 && range_ends_after(next, last->to, last->to_len)) {
            last->to = next->to;
            last->to_len = next->to_len;
        }
    }
    return (struct range_set){.span = {ranges->from, last->to, ranges->from_len, last->to_len},
                              .parts = ranges,
                              .n = (size_t)(last - ranges) + 1};
}

size_t range_set_seek(const struct range_set *set, const void *key, size_t key_len)
{
    size_t first = 0, end = set->n;
    while (first < end) {
        const size_t middle = first + (end - first) / 2;
        if (range_ends_after(&set->parts[middle], key, key_len)) {
            end = middle;
        } else {
            first = middle + 1;
        }
    }
    return first;
}

bool range_set_contains(const struct range_set *set, const void *key, size_t key_len)
{
    const size_t i = range_set_seek(set, key, key_len);
    return i < set->n && !range_begins_after(&set->parts[i], key, key_len);
}

bool range_set_overlaps(const struct range_set *set, const struct range_keys *keys)
{
    const size_t i = range_set_seek(set, keys->from, keys->from_len);
    return i < set->n && range_ends_after(keys, set->parts[i].from, set->parts[i].from_len);
}
