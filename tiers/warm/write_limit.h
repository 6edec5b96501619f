/* How many index pages and keys one write transaction of the warm tier may change.
 *
 * LMDB writes every changed page to a new place, so a large transaction makes the file larger. That pays
 * if keys share pages, and cost one write together. So a transaction changes a limited number of pages,
 * unless it can get a key for each page of the index. Pure.
 */
#ifndef TIERS_WARM_WRITE_LIMIT_H
#define TIERS_WARM_WRITE_LIMIT_H

#include <stddef.h>
#include <stdint.h>

/* Pages that a transaction may change on average, however small the engine is. With scattered
 * keys in a large index, that is also the number of keys. */
#define WARM_WRITE_PAGES_MIN 4096
/* The same for a large engine with enough disk space. */
#define WARM_WRITE_PAGES_MAX 16384
/* Limit of keys for a small index, where many keys share a page. */
#define WARM_WRITE_KEYS_MAX_SMALL_INDEX (1u << 18)

/* The pages that fit into `bytes`, and a few times into the free space of the disk.
 * Between the first two constants. */
uint64_t warm_write_limit_pages(uint64_t bytes, uint64_t free_bytes, uint64_t page_bytes);

/* The keys that change about `pages_max` pages, in an index with this many branch and leaf pages
 * and this many keys. It lies between WARM_WRITE_PAGES_MIN and WARM_WRITE_KEYS_MAX_SMALL_INDEX. */
size_t warm_write_limit_keys(uint64_t pages_max, uint64_t index_pages, uint64_t keys);

/* The keys from which on a transaction is worth more than `pages_max` pages. UINT64_MAX: the disk has no
 * room for a copy of the index. */
uint64_t warm_write_limit_sharing(uint64_t index_pages, uint64_t free_bytes, uint64_t page_bytes);

#endif
