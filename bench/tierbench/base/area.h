/* Memory for large tables with random access. It comes straight from the kernel, in huge pages
 * where they help: with small pages, most accesses would miss the TLB. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_AREA_H
#define TIERKV_BENCH_TIERBENCH_BASE_AREA_H

#include <stddef.h>

/* Allocates zeroed memory. Returns NULL if out of memory. */
void *area_new(size_t bytes);

/* Frees an area, which may be NULL. `bytes` is the size that was given to area_new(). */
void area_free(void *area, size_t bytes);

/* Prefetches an address into the processor's cache. Without the empty asm statement, gcc drops the
 * calls of a function that only prefetches. */
static inline void area_prefetch(const void *place)
{
    __builtin_prefetch(place);
    __asm__ volatile("" : : "r"(place));
}

#endif
