/* Fills one page of an ordered list of keys (struct tiers_range). Runs on a thread of the reader
 * pool, which may wait for the SSD. Only a *quick* page is filled on the reader's own thread.
 *
 * The page gets copies of all its keys, and of the values that are in memory or in the warm index.
 * For cold values it only reserves memory; the reader's thread reads them later.
 */
#ifndef TIERS_READER_PAGE_H
#define TIERS_READER_PAGE_H

#include "engine/engine.h"

/* The request for a page. It has its own copies of the caller's keys and options. */
struct page_query {
    struct tiers *tiers;
    enum tiers_space space;
    size_t keys_max;
    size_t bytes_max;
    bool values;
    bool awaits_repairs;
    /* Values may be read from the cold disk. If false, a page that needs that disk ends with
     * TIERS_PENDING. */
    bool reads_cold;
    /* The page is quick. It ends with TIERS_BUSY instead of waiting or working for long. */
    bool is_quick;
    /* The caller's options. Their `separator` and `contains` point to the copies in the arrays
     * below. */
    struct tiers_range_options options;
    size_t from_len;
    size_t to_len;
    unsigned char from[TIERS_LONG_KEY_BYTES_MAX];
    unsigned char to[TIERS_LONG_KEY_BYTES_MAX];
    unsigned char separator[TIERS_LONG_KEY_BYTES_MAX];
    unsigned char contains[TIERS_CONTAINS_BYTES_MAX]; /* The text to search for, in lower case */
    bool contains_beyond_ascii;                       /* See letter_case_is_beyond_ascii() */
};

/* A value that must still be read from the cold tier. */
struct page_cold {
    size_t row;
    uint64_t digest;
    struct cold_location location;
    unsigned char *value; /* Buffer for the value. The row points to it once the value is read */
    void *owner;          /* Context for the read's callback; set by reader/range.c */
    /* First of several adjacent values that share one disk read; set by reader/range.c. */
    bool begins_run;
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
    /* If page_fill has returned TIERS_PENDING: the estimated number of seeks on the cold disk that
     * reading the page's values would take. */
    size_t seeks;
    struct page_memory *memory; /* The arena that holds the rows' keys and values */
    size_t hot_misses;          /* Consecutive look-ups in the hot tier that have missed */
    size_t n_damaged;           /* Number of values that were found damaged */
    size_t n_awaited; /* Damaged values that are being repaired. Their rows have no value */
    /* Identifies the last damaged value whose repair the page waits for, by the hash of its key,
     * value and metadata. */
    uint64_t awaited_digest;
};

/* Copies the options into the query. */
void page_options_set(struct page_query *query, const struct tiers_range_options *options);

void page_free(struct page *page);
/* Empties the page, but keeps some of its memory for reuse. Returns the number of bytes kept. */
size_t page_clear(struct page *page);

/* Fills an empty page from the state after the last completely applied log entry. Stops early if
 * *cancelled becomes true. Begins and ends `snapshot` itself. Returns 0, TIERS_PENDING (see
 * `reads_cold`), TIERS_BUSY, TIERS_STOPPED, TIERS_CORRUPT, TIERS_IO or TIERS_NO_MEMORY. */
[[nodiscard]] int page_fill(struct warm_read *snapshot, const struct page_query *query,
                            const atomic_bool *cancelled, struct page *page);

/* Looks up the locations of the page's cold values again, after compaction has moved some. A value
 * that is now in the warm tier is copied at once. Returns TIERS_STALE if a key has changed, so that
 * the page must be filled again. */
[[nodiscard]] int page_cold_find(struct warm_read *snapshot, const struct page_query *query,
                                 struct page *page);

/* Reports a row's damaged value for repair. Returns 0 if the row has received a good copy, or if
 * the page now waits for the repair. Otherwise returns TIERS_CORRUPT or TIERS_BUSY. Any thread. */
[[nodiscard]] int page_value_repair(struct page *page, const struct page_query *query,
                                    const struct page_cold *cold);
/* Stores `value` in its row if it matches cold->digest, the expected hash of key, value and
 * metadata. Otherwise calls page_value_repair. */
[[nodiscard]] int page_value_put(struct page *page, const struct page_query *query,
                                 const struct page_cold *cold, const void *value, size_t value_len);

#endif
