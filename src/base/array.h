/* Arrays that grow. An array is a plain pointer: initialize it to NULL, and release it with free().
 * `items` is the address of that pointer. Growing may move the array; new items are not
 * initialized.
 *
 * Both macros return false if allocation fails or the size overflows. The array is unchanged then.
 */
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

/* The following functions implement the macros above. */
[[nodiscard]] bool array_resize_sized(void *items, size_t n, size_t item_bytes);
[[nodiscard]] bool array_grow(void *items, size_t *capacity, size_t n, size_t item_bytes);

[[nodiscard]] static inline bool array_reserve_sized(void *items, size_t *capacity, size_t n,
                                                     size_t item_bytes)
{
    return n <= *capacity || array_grow(items, capacity, n, item_bytes);
}

#endif
