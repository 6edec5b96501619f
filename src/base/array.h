/* Arrays that grow. An array is a plain pointer: initialize it to NULL, and release it with free().
 * `items` is the address of that pointer. Growing may move the array; new items are not
 * initialized.
 *
 * The macros that allocate return false if that fails or the size overflows. The array is unchanged
 * then. */
#ifndef TIERKV_BASE_ARRAY_H
#define TIERKV_BASE_ARRAY_H

#include <stddef.h>

#define ARRAY_CAPACITY_MIN 8

/* Makes room for a total of `n` items. Initialize `*capacity` to 0. If the array must grow, its new
 * capacity is `n` plus half of the old capacity. So appending takes amortized constant time, and at
 * most a third of a large array is unused. */
#define array_reserve(items, capacity, n) array_reserve_sized(items, capacity, n, sizeof(**(items)))

/* Reallocates the array to exactly `n` items, for callers that choose the capacity themselves. `n`
 * must be at least 1. */
#define array_resize(items, n) array_resize_sized(items, n, sizeof(**(items)))

/* Moves the first `used` bytes of a buffer into a new one of `n` bytes, which is aligned to a block
 * of 4 KiB for direct I/O. Returns false if out of memory; the buffer is unchanged then. */
[[nodiscard]] bool array_grow_aligned(unsigned char **bytes, size_t *capacity, size_t used,
                                      size_t n);

/* Returns how many of the `n` items lie before `key`, by a binary search. `is_before` must be true
 * for these items, and false for all later ones. */
#define array_count_before(items, n, is_before, key)                                               \
    array_count_before_sized(items, n, sizeof(*(items)), is_before, key)

/* The following functions implement the macros above. */
[[nodiscard]] bool array_resize_sized(void *items, size_t n, size_t item_bytes);
[[nodiscard]] bool array_grow(void *items, size_t *capacity, size_t n, size_t item_bytes);

[[nodiscard]] static inline bool array_reserve_sized(void *items, size_t *capacity, size_t n,
                                                     size_t item_bytes)
{
    return n <= *capacity || array_grow(items, capacity, n, item_bytes);
}

static inline size_t array_count_before_sized(const void *items, size_t n, size_t item_bytes,
                                              bool (*is_before)(const void *item, const void *key),
                                              const void *key)
{
    size_t low = 0;
    for (size_t high = n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (is_before((const char *)items + middle * item_bytes, key)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

#endif
