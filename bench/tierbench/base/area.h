/* Memory for large tables with random access. It comes straight from the kernel, in huge pages
 * where they help: with small ones, most accesses also miss the translation buffer. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_AREA_H
#define TIERKV_BENCH_TIERBENCH_BASE_AREA_H

#include <stddef.h>

/* Returns zeros, or NULL if out of memory. */
void *area_new(size_t bytes);

/* `bytes` as for area_new(). `area` may be NULL. */
void area_free(void *area, size_t bytes);

/* Asks the memory for a place that is needed soon. Without the empty statement, gcc drops the calls
 * of a function that does nothing else. */
static inline void area_prefetch(const void *place)
{
    __builtin_prefetch(place);
    __asm__ volatile("" : : "r"(place));
}

#endif
