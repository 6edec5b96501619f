/* Fills a page of a range: see struct tiers_range. Runs on a thread of the pool, which may wait for
 * the SSD.
 *
 * The page copies all keys, and the values that lie in memory or in the warm index. For the others
 * it reserves memory; the reader reads them.
 */
#ifndef TIERS_READER_PAGE_H
#define TIERS_READER_PAGE_H

#include "engine.h"

/* What is asked for, with keys of its own. */
struct page_query {
    struct tiers *tiers;
    enum tiers_space space;
    size_t keys_max;
    size_t bytes_max;
    bool values;
    bool awaits_repairs;
    bool
        reads_cold; /* Otherwise a value that only the cold disk has ends the page: TIERS_PENDING */
    struct tiers_range_options options; /* Its bytes lie below */
    size_t from_len;
    size_t to_len;
    unsigned char from[TIERS_LONG_KEY_BYTES_MAX];
    unsigned char to[TIERS_LONG_KEY_BYTES_MAX];
    unsigned char separator[TIERS_LONG_KEY_BYTES_MAX];
    unsigned char contains[TIERS_CONTAINS_BYTES_MAX]; /* In lower case */
};

/* A value that is still to be read. */
struct page_cold {
    size_t row;
    uint64_t digest;
    struct cold_location location;
    unsigned char *value; /* Memory for it; the row gets it later */
    void *owner;          /* For the reader */
    bool begins_run;      /* The same */
};

struct page_memory;

/* A struct of zeros is an empty page. */
struct page {
    struct tiers_row *rows;
    size_t n;
    size_t n_max;
    bool more;
    struct tiers_position position;
    struct page_cold *cold;
    size_t n_cold;
    size_t n_cold_max;
    size_t seeks;               /* After TIERS_PENDING: see tiers_reader_range_seeks */
    struct page_memory *memory; /* Keys and values */
    size_t hot_misses;          /* In a row */
    size_t n_damaged;           /* Values that failed their check */
    size_t n_awaited;        /* Those of them that are being repaired. Their rows have no value */
    uint64_t awaited_digest; /* Of the last one */
};

/* Copies the options into the query. */
void page_options_set(struct page_query *query, const struct tiers_range_options *options);

void page_free(struct page *page);
/* Empties the page. Keeps some of its memory for the next content, and returns its bytes. */
size_t page_clear(struct page *page);

/* Fills an empty page with the state after the last complete group. Ends early if *cancelled
 * becomes true. The snapshot has not begun. TIERS_STOPPED, TIERS_CORRUPT, TIERS_IO,
 * TIERS_NO_MEMORY. */
int page_fill(struct warm_read *snapshot, const struct page_query *query,
              const atomic_bool *cancelled, struct page *page);

/* Looks up again where the page's cold values lie, since compaction has moved some. Takes those that
 * are warm again. TIERS_STALE: a key has changed since, and the page must be filled anew. */
int page_cold_find(struct warm_read *snapshot, const struct page_query *query, struct page *page);

/* Lists the damaged value of a row for repair. 0: the row has a good copy, or the page awaits one. TIERS_CORRUPT,
 * TIERS_BUSY. Any thread. */
int page_value_repair(struct page *page, const struct page_query *query,
                      const struct page_cold *cold);
/* Gives a row its value if that fits its digest, else calls page_value_repair. */
int page_value_put(struct page *page, const struct page_query *query, const struct page_cold *cold,
                   const void *value, size_t value_len);

#endif
