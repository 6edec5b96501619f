/* Reads ahead for a scan of the warm tier's map.
 *
 * The kernel's own read-ahead is off, since look-ups need single pages. Without this module, a scan
 * would wait for the disk at each page. Keys that were flushed together lie on neighbouring pages.
 * So once a scan has come to a few pages of one *block* (256 KiB of the file), the whole block is
 * read. Scattered pages cause no reads.
 *
 * Only advice to the kernel: nothing fails. One thread at a time.
 */
#ifndef TIERS_WARM_LMDB_READ_AHEAD_H
#define TIERS_WARM_LMDB_READ_AHEAD_H

#include <stddef.h>
#include <stdint.h>

#define WARM_AHEAD_BLOCKS 16

/* The read-ahead state of one scan. It starts zeroed. */
struct warm_ahead {
    uintptr_t page; /* Address of the page that was visited last */
    struct {
        uintptr_t number;
        unsigned visits;
    } blocks[WARM_AHEAD_BLOCKS];
};

/* Notes that the scan is about to read at this address of the map, and prefetches its block if that
 * is due. */
void warm_ahead_visit(struct warm_ahead *ahead, const void *place, size_t page_bytes);

#endif
