/* Tracks the pages of ordered lists (struct tiers_range) that a reader has in progress. Only the
 * reader's thread may use this. */
#ifndef TIERS_READER_RANGE_H
#define TIERS_READER_RANGE_H

#include <stddef.h>
#include <stdint.h>

/* Limit of the cold values that a reader reads for its pages at a time. These reads do not count
 * against read_depth_max. */
#define READER_RANGE_DEPTH 512

struct range_read;

struct reader_ranges {
    struct range_read *first; /* Pages in progress, oldest first, including cancelled ones */
    struct range_read *spare; /* Finished pages whose memory is kept for reuse */
    struct range_read *quick; /* The last quick page, which the caller may still use, or NULL */
    /* Pages in progress: n[1] counts the pages that may read the cold disk, n[0] the others. */
    size_t n[2];
    size_t n_cold; /* Cold values being read */
    size_t n_runs; /* Disk reads for these values; adjacent values share one read */
    uint64_t cold_bytes;
    uint64_t runs_begun;
    /* A page that may not read the cold disk fails if it needs that disk. While its callback runs,
     * this is the estimated number of seeks that the page would have needed. */
    size_t seeks;
};

struct tiers_reader;

/* Advances all pages in progress, and calls the callback of each page that is complete. */
void reader_ranges_complete(struct tiers_reader *reader);
/* Cancels all pages in progress. Their memory stays until reader_ranges_free. */
void reader_ranges_cancel(struct tiers_reader *reader);
/* Frees all pages. No job of the thread pool and no cold read may still be in progress. */
void reader_ranges_free(struct tiers_reader *reader);

#endif
