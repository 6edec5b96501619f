/* Tests with mincore whether mapped ranges are in memory, and prefetches them with madvise. See
 * warm/lmdb/page_cache.h. */
#include "warm/lmdb/page_cache.h"

#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#define PAGES_MAX 1024

uint64_t page_cache_parts(const void *start, size_t part_bytes, unsigned n)
{
    assert(n <= 64);
    unsigned char states[PAGES_MAX];
    const unsigned shift = (unsigned)__builtin_ctz((unsigned)getpagesize());
    const size_t head = (uintptr_t)start & ((1u << shift) - 1), bytes = head + n * part_bytes;
    uint64_t parts = 0;
    if (bytes > (size_t)PAGES_MAX << shift ||
        mincore((void *)((uintptr_t)start - head), bytes, states) != 0) {
        return 0;
    }
    for (size_t i = 0, at = head; i < n; i++, at += part_bytes) {
        uint64_t has = 1;
        for (size_t page = at >> shift; page << shift < at + part_bytes; page++) {
            has &= states[page];
        }
        parts |= has << i;
    }
    return parts;
}

bool page_cache_has(const void *start, size_t bytes)
{
    return page_cache_parts(start, bytes, 1) != 0;
}

void page_cache_fetch(const void *start, size_t bytes)
{
    const size_t head = (uintptr_t)start % (size_t)getpagesize();
    (void)madvise((void *)((uintptr_t)start - head), head + bytes, MADV_WILLNEED);
}
