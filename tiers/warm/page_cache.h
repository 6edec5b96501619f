/* Asks the kernel about ranges of the index's map. Any thread.
 *
 * The kernel's pages may differ from LMDB's: those have at most 32 KiB, and keep the size of the host that made the
 * file. So a range may begin anywhere. */
#ifndef TIERS_WARM_PAGE_CACHE_H
#define TIERS_WARM_PAGE_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* False: a part is not in memory, the kernel cannot tell, or the range has over 1,024 of its pages. */
bool page_cache_has(const void *start, size_t bytes);
/* The same for up to 64 adjacent ranges, with a bit for each. */
uint64_t page_cache_parts(const void *start, size_t part_bytes, unsigned n);
/* Begins to read the range. Only advice: if it fails, each page is read at its use. */
void page_cache_fetch(const void *start, size_t bytes);

#endif
