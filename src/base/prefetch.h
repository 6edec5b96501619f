/* Asks the processor to fetch memory that is needed soon. This is a hint: any address is allowed,
 * and a wrong one only wastes a little time. */
#ifndef TIERKV_BASE_PREFETCH_H
#define TIERKV_BASE_PREFETCH_H

#include <stddef.h>

#define PREFETCH_LINE_BYTES 64

/* Prefetches the cache line of `address`. gcc 12 assumes that a function which only prefetches has
 * no effect, and removes calls to it. The empty assembler statement prevents this. */
static inline void prefetch_line(const void *address)
{
    __builtin_prefetch(address);
    __asm__ volatile("" : : "r"(address));
}

/* Fetches `n` bytes that will be read from front to back, but at most the first 2 KiB. By then the
 * processor has noticed the pattern and fetches the rest itself. */
static inline void prefetch_bytes(const void *bytes, size_t n)
{
    size_t end = n < 2048 ? n : 2048;
    for (size_t i = 0; i < end; i += PREFETCH_LINE_BYTES) {
        prefetch_line((const char *)bytes + i);
    }
}

#endif
