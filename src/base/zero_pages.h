/* Gives memory back to the system while other threads may still read it. Any thread. */
#ifndef TIERKV_BASE_ZERO_PAGES_H
#define TIERKV_BASE_ZERO_PAGES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

static inline size_t zero_page_bytes(void)
{
    return (size_t)sysconf(_SC_PAGESIZE);
}

/* Discards the whole pages within the range. They then read as zeros, and take no memory until they
 * are written again. Has no effect in a process that locks its memory. */
static inline void zero_pages_make(void *start, size_t bytes)
{
    const size_t page = zero_page_bytes(), head = (page - (uintptr_t)start % page) % page;
    if (bytes >= head + page) {
        (void)madvise((char *)start + head, (bytes - head) / page * page, MADV_DONTNEED);
    }
}

#endif
