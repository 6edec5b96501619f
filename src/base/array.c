/* Reallocates growing arrays, with checks for overflow. See array.h. */
#include "base/array.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

bool array_resize_sized(void *items, size_t n, size_t item_bytes)
{
    void **memory = items;

    assert(n > 0);
    if (n > PTRDIFF_MAX / item_bytes) {
        return false;
    }
    void *moved = realloc(*memory, n * item_bytes);
    if (moved != NULL) {
        *memory = moved;
    }
    return moved != NULL;
}

bool array_grow(void *items, size_t *capacity, size_t n, size_t item_bytes)
{
    const size_t grown = n + *capacity / 2;
    const size_t wanted = grown > ARRAY_CAPACITY_MIN ? grown : ARRAY_CAPACITY_MIN;

    if (grown < n || !array_resize_sized(items, wanted, item_bytes)) {
        return false;
    }
    *capacity = wanted;
    return true;
}

bool array_grow_aligned(unsigned char **bytes, size_t *capacity, size_t used, size_t n)
{
    void *grown;

    if (posix_memalign(&grown, 4096, n) != 0) {
        return false;
    }
    if (used > 0) {
        memcpy(grown, *bytes, used);
    }
    free(*bytes);
    *bytes = grown;
    *capacity = n;
    return true;
}
