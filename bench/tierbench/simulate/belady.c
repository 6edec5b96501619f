/* Counts the misses of Belady's optimal eviction algorithm. A backward pass finds each request's
 * next request for the same key. A forward pass then simulates the cache as a set of positions in
 * the trace: the next request of each cached key. A request hits if its position is in the set, and
 * an eviction removes the largest position. */
#include "tierbench/simulate/belady.h"

#include <errno.h>
#include <stdlib.h>

#define NEVER     0 /* The key has no next request; position 0 cannot be a next request */
#define WORD_BITS 64
#define LEVELS    6 /* Enough for 2^32 positions, since 64^6 is larger */

/* A set of positions as a hierarchical bitmap. Level 0 has a bit for each position. Each higher
 * level has a set bit for each nonzero word of the level below. */
struct positions {
    uint64_t *levels[LEVELS];
    size_t height;
};

/* Allocates an empty set for `n` positions. Returns 0 or -ENOMEM. The caller frees levels[0]. */
static int positions_init(struct positions *set, size_t n)
{
    size_t starts[LEVELS], all = 0;

    set->height = 0;
    do {
        n = n / WORD_BITS + 1;
        starts[set->height++] = all;
        all += n;
    } while (n > 1);
    uint64_t *words = calloc(all, sizeof(*words));
    if (words == NULL) {
        return -ENOMEM;
    }
    set->levels[0] = words;
    for (size_t level = 1; level < set->height; level++) {
        set->levels[level] = words + starts[level];
    }
    return 0;
}

static bool positions_has(const struct positions *set, size_t position)
{
    return (set->levels[0][position / WORD_BITS] >> position % WORD_BITS & 1) != 0;
}

static void positions_add(struct positions *set, size_t position)
{
    for (size_t level = 0; level < set->height; level++, position /= WORD_BITS) {
        set->levels[level][position / WORD_BITS] |= (uint64_t)1 << position % WORD_BITS;
    }
}

/* Removes the largest position. The set must not be empty. */
static void positions_remove_largest(struct positions *set)
{
    size_t position = 0;

    for (size_t level = set->height; level-- > 0;) {
        uint64_t word = set->levels[level][position];
        position = position * WORD_BITS + (size_t)(WORD_BITS - 1 - __builtin_clzll(word));
    }
    for (size_t level = 0; level < set->height; level++, position /= WORD_BITS) {
        uint64_t *word = &set->levels[level][position / WORD_BITS];
        *word &= ~((uint64_t)1 << position % WORD_BITS);
        if (*word != 0) {
            break;
        }
    }
}

/* Returns an array that holds, for each request, the position of the next request for the same key,
 * or NEVER. The caller frees the array. Returns NULL if out of memory. */
static uint32_t *find_next_requests(const uint32_t *keys, size_t n)
{
    uint32_t largest = 0;

    for (size_t i = 0; i < n; i++) {
        largest = keys[i] > largest ? keys[i] : largest;
    }
    uint32_t *earliest = calloc((size_t)largest + 1, sizeof(*earliest));
    if (earliest == NULL) {
        return NULL;
    }
    uint32_t *next = calloc(n + 1, sizeof(*next));
    for (size_t i = n; next != NULL && i-- > 0;) {
        next[i] = earliest[keys[i]];
        earliest[keys[i]] = (uint32_t)i;
    }
    free(earliest);
    return next;
}

int belady_misses(const uint32_t *keys, size_t n, size_t warmup, uint64_t capacity,
                  uint64_t *ret_misses)
{
    if (n > UINT32_MAX) {
        return -E2BIG;
    }
    struct positions cached;
    uint32_t *next = find_next_requests(keys, n);
    if (next == NULL || positions_init(&cached, n) != 0) {
        free(next);
        return -ENOMEM;
    }
    /* Simulate the cache. A key that is never requested again would be evicted first, so it is not
     * counted in `used`. Positions of past requests need not be removed from `cached`: they are
     * never the largest, so no eviction picks them. */
    uint64_t used = 0, misses = 0;
    for (size_t i = 0; i < n; i++) {
        bool hit = positions_has(&cached, i);
        misses += !hit && i >= warmup;
        if (hit) {
            used--;
        } else if (used == capacity && used > 0) {
            positions_remove_largest(&cached);
            used--;
        }
        if (next[i] != NEVER && capacity > 0) {
            positions_add(&cached, next[i]);
            used++;
        }
    }
    free(cached.levels[0]);
    free(next);
    *ret_misses = misses;
    return 0;
}
