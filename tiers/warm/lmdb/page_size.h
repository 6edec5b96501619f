/* The size of the pages in LMDB's file. Any thread.
 *
 * LMDB gives a new file the machine's page size, up to 32 KiB, and from then on follows the file.
 * Arm kernels have pages of 4, 16 or 64 KiB. Our files get 4 KiB on all of them. Only then does a
 * block have a page of its own, and survive damage to its leaf (warm/block/block.h). */
#ifndef TIERS_WARM_LMDB_PAGE_SIZE_H
#define TIERS_WARM_LMDB_PAGE_SIZE_H

#include <stdint.h>

#define WARM_PAGE_SIZE_BYTES 4096u

/* Gives a file that LMDB has just created, and in which nothing was committed, pages of
 * `page_bytes`. Does not sync. Returns 0 or an errno value. */
[[nodiscard]] int warm_page_size_set(int fd, uint32_t page_bytes);

/* Returns the page size of a file of which one meta page may be damaged. Earlier releases took the
 * machine's. If neither meta page tells, returns WARM_PAGE_SIZE_BYTES. */
uint32_t warm_page_size_find(int fd);

#endif
