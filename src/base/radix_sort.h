/* Sorts items by a 64-bit number, with one counting pass for each byte. No I/O; any thread. */
#ifndef TIERKV_BASE_RADIX_SORT_H
#define TIERKV_BASE_RADIX_SORT_H

#include <stdint.h>
#include <string.h>

/* Sorts `n` structs by their first member, which is a uint64_t. The sort is stable. `spare` is
 * scratch space for `n` items. */
#define radix_sort(items, spare, n) radix_sort_sized(items, spare, n, sizeof(*(items)))

static inline uint64_t radix_sort_number(const void *items, size_t i, size_t item_bytes)
{
    uint64_t number;
    memcpy(&number, (const char *)items + i * item_bytes, sizeof(number));
    return number;
}

/* Always inlined, so that an item is copied with a constant size. */
__attribute__((always_inline)) static inline void radix_sort_sized(void *items, void *spare,
                                                                   size_t n, size_t item_bytes)
{
    char *from = items;
    uint64_t differing = 0;
    for (size_t i = 0; i < n; i++) {
        differing |=
            radix_sort_number(items, i, item_bytes) ^ radix_sort_number(items, 0, item_bytes);
    }
    for (unsigned shift = 0; shift < 64; shift += 8) {
        if ((uint8_t)(differing >> shift) == 0) {
            continue; /* This byte is the same in all numbers */
        }
        char *to = from == items ? spare : items;
        size_t starts[UINT8_MAX + 2] = {0};
        for (size_t i = 0; i < n; i++) {
            starts[(uint8_t)(radix_sort_number(from, i, item_bytes) >> shift) + 1]++;
        }
        for (size_t byte = 1; byte <= UINT8_MAX; byte++) {
            starts[byte] += starts[byte - 1];
        }
        for (size_t i = 0; i < n; i++) {
            const uint8_t byte = (uint8_t)(radix_sort_number(from, i, item_bytes) >> shift);
            memcpy(to + starts[byte]++ * item_bytes, from + i * item_bytes, item_bytes);
        }
        from = to;
    }
    if (from != items) {
        memcpy(items, from, n * item_bytes);
    }
}

#endif
