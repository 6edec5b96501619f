/* One batch of a segment's compaction, in two halves. Preparing: scan, look up, append the live
 * records again, sync. Pointing: move the pointers in one warm transaction.
 *
 * The halves of two batches may run at the same time. The preparing thread owns the scan and the
 * write path of the cold tier; the mover thread owns all else. Batches of one segment do not
 * conflict: the scan finds a record once, and a batch changes only pointers to its own records.
 */
#ifndef TIERS_MOVER_COMPACT_BATCH_H
#define TIERS_MOVER_COMPACT_BATCH_H

#include "cold/cold.h"
#include "mover/copies.h"
#include "warm/warm.h"

struct cold_gather;
struct mover;

/* A live record that was appended again. */
struct compact_moved {
    const unsigned char *key; /* In the batch's keys */
    uint16_t key_len;
    uint8_t space;
    bool is_pointed;
    uint64_t mod_revision;
    struct cold_location from;
    struct cold_location to;
};

/* The search for the longest tail of a segment whose live records fit on the disk. */
struct compact_tail {
    uint64_t excess_bytes; /* Live bytes that the scan must still pass over */
    uint64_t offset;       /* Where the tail begins; 0: not found yet */
};

struct compact_batch {
    struct mover *mover;
    struct warm_read *read;
    struct compact_moved *moved;
    size_t n;
    uint64_t bytes; /* Of these records at their old places */
    unsigned char *keys;
    size_t keys_used;
    uint64_t scanned; /* Bytes read for this batch */
    unsigned damages; /* Damaged places that the scan has skipped */
    char damage[256]; /* One sentence about the first one, or about the end of the scan */
    /* Why the scan stopped. 0: the batch is full. TIERS_NOT_FOUND: the segment has ended.
     * TIERS_CORRUPT: there is damage, and `verify` was not set. Others: the scan cannot
     * continue. */
    int scan_status;
    uint64_t failed_segment; /* Of the gathered record that has stopped the batch */
    struct copies copies;
};

/* NULL: out of memory. */
struct compact_batch *compact_batch_open(struct mover *mover);
/* NULL is ignored. */
void compact_batch_close(struct compact_batch *batch);

/* Fills the batch with the next live records of the scan, and makes the copies durable. `verify`:
 * verifies dead records, too, and continues behind damage. `tail`: copies only the records of the
 * tail, and needs `verify`; NULL: copies all. */
void compact_batch_prepare(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                           struct compact_tail *tail);

/* The same for the next records that were gathered. It ends early if other work waits, and behind a record that
 * cannot be read. Mover thread. */
void compact_batch_gather(struct compact_batch *batch, struct cold_gather *gather);

/* Mover thread. Both return 0, or a failure that they have reported. The first counts a prepared batch against the
 * limits. The second moves the pointers that still lead to the old places. */
int compact_batch_take(const struct compact_batch *batch);
int compact_batch_point(const struct compact_batch *batch);

#endif
