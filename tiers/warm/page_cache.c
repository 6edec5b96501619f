/* See warm/page_cache.h. */
#include "warm/page_cache.h"

#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#define PAGES_MAX 1024

bool page_cache_has(const void *start, size_t bytes)
{
    unsigned char states[PAGES_MAX];
    const size_t page_bytes = (size_t)getpagesize(), head = (uintptr_t)start % page_bytes;
    const size_t n = (head + bytes + page_bytes - 1) / page_bytes;
    bool has =
        n <= PAGES_MAX && mincore((void *)((uintptr_t)start - head), head + bytes, states) == 0;
    for (size_t i = 0; has && i < n; i++) {
        has = (states[i] & 1) != 0;
    }
    return has;
}

void page_cache_fetch(const void *start, size_t bytes)
{
    const size_t head = (uintptr_t)start % (size_t)getpagesize();
    (void)madvise((void *)((uintptr_t)start - head), head + bytes, MADV_WILLNEED);
}
