/* Pages of ranges that a reader has in progress: see struct tiers_range. The reader's thread. */
#ifndef TIERS_READER_RANGE_H
#define TIERS_READER_RANGE_H

#include <stddef.h>
#include <stdint.h>

/* Cold values that a reader reads for its pages at a time. They do not count against
 * read_depth_max. */
#define READER_RANGE_DEPTH 512

struct range_read;

struct reader_ranges {
    struct range_read *first; /* In progress, the oldest first; cancelled ones included */
    struct range_read *spare; /* A list: the memory of earlier pages, for the next ones */
    size_t n[2];              /* By page_query.reads_cold */
    size_t n_cold;            /* Cold values under way */
    size_t n_runs;            /* The same, with neighbours counted as one */
    uint64_t cold_bytes;
    uint64_t runs_begun;
    size_t seeks; /* Of the page that is being answered */
};

struct tiers_reader;

/* Goes on with all pages, and answers those that are complete. */
void reader_ranges_complete(struct tiers_reader *reader);
/* Cancels all of them. Their memory stays until reader_ranges_free. */
void reader_ranges_cancel(struct tiers_reader *reader);
/* No job and no cold read may be under way. */
void reader_ranges_free(struct tiers_reader *reader);

#endif
