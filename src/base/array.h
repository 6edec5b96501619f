/* Arrays that grow. An array is a pointer from malloc, which begins as NULL and ends with free().
 * `items` is the address of that pointer. Growing may move the array; new items are not initialized.
 *
 * Both calls return false if memory is short or the size overflows. Nothing has changed then. */
#ifndef TIERKV_BASE_ARRAY_H
#define TIERKV_BASE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>

#define ARRAY_CAPACITY_MIN 8

/* Makes room for `n` items in all. `*capacity` begins as 0. It grows to `n` and half of what it was, so
 * that appending takes constant time, and at most a third of a large array is spare. */
#define array_reserve(items, capacity, n) array_reserve_sized(items, capacity, n, sizeof(**(items)))

/* Makes room for exactly `n` items, at least one. For an array whose owner dictates the size. */
#define array_resize(items, n) array_resize_sized(items, n, sizeof(**(items)))

/* For the macros. */
bool array_resize_sized(void *items, size_t n, size_t item_bytes);
bool array_grow(void *items, size_t *capacity, size_t n, size_t item_bytes);

static inline bool array_reserve_sized(void *items, size_t *capacity, size_t n, size_t item_bytes)
{
    return n <= *capacity || array_grow(items, capacity, n, item_bytes);
}

#endif
