/* Asks the kernel whether ranges of LMDB's memory map are in the page cache, and prefetches them.
 * Any thread may call these functions.
 *
 * A range need not be aligned, because the kernel's page size may differ from LMDB's. LMDB's pages
 * have at most 32 KiB, and keep the size of the machine that created the file.
 */
#ifndef TIERS_WARM_LMDB_PAGE_CACHE_H
#define TIERS_WARM_LMDB_PAGE_CACHE_H

#include <stddef.h>
#include <stdint.h>

/* Whether the whole range is in memory. Also returns false if the kernel cannot tell, or if the
 * range has over 1,024 kernel pages. */
bool page_cache_has(const void *start, size_t bytes);
/* Tests up to 64 adjacent ranges of `part_bytes` each, like page_cache_has. Returns one bit for
 * each range. */
uint64_t page_cache_parts(const void *start, size_t part_bytes, unsigned n);
/* Begins to read the range. Only advice: if it fails, each page is read at its use. */
void page_cache_fetch(const void *start, size_t bytes);

#endif
