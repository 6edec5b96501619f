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
#include "mover/cold_copies.h"
#include "warm/warm.h"

struct cold_gather;
struct mover;

/* A live record that was appended again. */
struct compact_moved {
    const unsigned char *key; /* Points into compact_batch.keys */
    uint16_t key_len;
    uint8_t space;
    bool is_pointed;
    uint64_t mod_revision;
    struct cold_location from;
    struct cold_location to;
};

/* If the disk lacks room to copy all live records of a segment, only the end of the file (its
 * *tail*) is compacted. This is the state of the search for the longest tail whose live records
 * fit. */
struct compact_tail {
    uint64_t excess_bytes; /* Live bytes that the scan must still skip before the tail may begin */
    uint64_t last_offset;  /* Of the record that was seen last */
    uint64_t offset;       /* Where the tail begins; 0: not found yet */
};

struct compact_batch {
    struct mover *mover;
    struct warm_read *read;
    struct compact_moved *moved;
    size_t n;
    uint64_t bytes; /* Total share of the copied records in their old segments */
    unsigned char *keys;
    size_t keys_used;
    uint64_t scanned; /* Bytes read for this batch */
    size_t n_scanned; /* Records that the scan has returned for this batch */
    unsigned damages; /* Damaged places that the scan has skipped */
    char damage[256]; /* Error text for the first damage that the scan has met */
    /* Why the scan stopped. 0: the batch is full. TIERS_NOT_FOUND: the segment has ended.
     * TIERS_CORRUPT: there is damage, and `verify` was not set. Others: the scan cannot
     * continue. */
    int scan_status;
    /* After an error in compact_batch_gather: the segment of the unreadable record. */
    uint64_t failed_segment;
    struct cold_copies copies;
};

/* Allocates a reusable batch. Returns NULL on failure. */
struct compact_batch *compact_batch_open(struct mover *mover);
/* Frees `batch`, which may be NULL. */
void compact_batch_close(struct compact_batch *batch);

/* Copies the next live records of the scan, and makes the copies durable. With `verify`, also
 * verifies dead records, and continues after damage. If `tail` is not NULL, copies only the records
 * of the segment's tail; this requires `verify`. */
void compact_batch_prepare(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                           struct compact_tail *tail);

/* Like compact_batch_prepare, but takes the records from `gather`, which has read them into memory.
 * The batch ends early if other work waits, or after an unreadable record. Mover thread only. */
void compact_batch_gather(struct compact_batch *batch, struct cold_gather *gather);

/* compact_batch_take charges a prepared batch to the rate limits. compact_batch_point then updates
 * the index items that still point to the old records. Both return 0, or an error that they have
 * already reported. Mover thread only. */
[[nodiscard]] int compact_batch_take(const struct compact_batch *batch);
[[nodiscard]] int compact_batch_point(const struct compact_batch *batch);

#endif
