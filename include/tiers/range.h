/* Reads keys in sorted order. The applier, the one thread that changes keys, scans a range with a
 * callback. Readers get a range in *pages*: batches of rows, with one row for each key.
 * tiers/tiers.h includes this header. */
#ifndef TIERS_RANGE_H
#define TIERS_RANGE_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* One key of a range. All pointers are valid during the call that gets the row. */
struct tiers_row {
    const void *key;
    size_t key_len;
    struct tiers_meta meta;
    struct tiers_claims claims;
    size_t value_len;
    const void *value; /* NULL if the value was not requested, or is on the cold disk */

    /* The fields below are set only in a page whose tiers_range_options ask for them. But a page's
     * row with a value has `tier` even without these options: the tier from which the value was
     * read. */
    uint8_t tier; /* enum tiers_tier: the fastest one that has the value */
    uint8_t heat; /* 0 to 15: about how often the key was accessed recently */
    bool matches; /* The row contains the search text, options.contains */
    /* If `matches` is set, the byte offset at which the search text first occurs. */
    uint32_t match_at;
};

/* Calls `visit` for each key of `space` (user keys or system keys) in [from, to), in order. to_len
 * 0 means no upper bound. The scan sees all changes so far. Only the applier may call it, also
 * between tiers_apply_begin and tiers_apply_end.
 *
 * Reads no value from the cold disk; rows of system keys always have their values. `visit` must not
 * change the store. If `visit` returns a value other than 0, the scan ends and returns that value.
 */
TIERS_NODISCARD int tiers_scan(struct tiers *tiers, enum tiers_space space, const void *from,
                               size_t from_len, const void *to, size_t to_len,
                               int (*visit)(void *context, const struct tiers_row *row),
                               void *context);
/* Like tiers_scan, but the rows have no values. So no value is decompressed, and a damaged value
 * cannot fail the scan. */
TIERS_NODISCARD int tiers_scan_keys(struct tiers *tiers, enum tiers_space space, const void *from,
                                    size_t from_len, const void *to, size_t to_len,
                                    int (*visit)(void *context, const struct tiers_row *row),
                                    void *context);

#define TIERS_CONTAINS_BYTES_MAX 256

/* Options of a page, for browsing and searching. A zeroed struct turns all of them off. `contains`
 * and `separator` are copied when the read begins. */
struct tiers_range_options {
    bool details;    /* Rows get `tier` and `heat` */
    bool skips_cold; /* Omit values that only the cold disk has */
    /* Text to search for, ignoring the case of Latin, Greek, Cyrillic and Armenian letters; the
     * result is each row's `matches`. The search covers the values if they are read, and otherwise
     * the keys. */
    struct tiers_key contains;
    /* Groups keys into folders. A key is in a folder if it contains the separator after its first
     * `prefix_len` bytes; the folder's name ends at that separator. The page has only the first key
     * of each folder, without its value, and skips the others. The separator must not exceed the
     * maximum length of a key. */
    struct tiers_key separator;
    size_t prefix_len;
    /* If not 0, the page begins this many keys before the end of the range, or at its first key if
     * it has fewer. The keys before that point are not read. */
    size_t last;
    /* If not 0, the page omits the keys that were created after this revision, up to `omitted_max`
     * of them. It ends with the next such key, whose row has no value. */
    uint64_t created_max;
    size_t omitted_max;
};

/* The request and the result for one page: the first keys of a range, in order, from one consistent
 * state of the store. The caller fills in `options` and the fields up to `owner`, and keeps the
 * struct until `done` has run or the read was cancelled. */
struct tiers_range {
    enum tiers_space space;
    const void *from; /* Inclusive lower bound; this key need not exist */
    size_t from_len;  /* 0: from the first key of the space */
    const void *to;   /* The page ends before this key */
    size_t to_len;    /* 0: no upper bound */
    size_t keys_max;  /* Maximum number of rows: 1 to 10000 */
    /* Limit on the total size of keys and values. The first row is returned even if it is larger.
     */
    size_t bytes_max;
    bool values; /* Read the values, from all tiers */
    /* Completion callback, which runs inside a later tiers_reader_complete of this reader. The
     * results are valid only during the callback. The callback may start and cancel other reads. */
    void (*done)(struct tiers_range *range, int status);
    void *owner; /* Free for the caller's use */

    struct tiers_row *rows; /* The engine returns its results in these four fields */
    size_t n;
    bool more; /* The range has further keys after this page */
    struct tiers_position position;

    void *operation_; /* Private to the engine */

    struct tiers_range_options options; /* Set by the caller */
};

/* Starts reading a page, without blocking. range->done always runs later, on the reader's thread.
 * The read does not count as an access, and moves no value between tiers: see tiers_reader_touch.
 * Returns 0, TIERS_BUSY if too many reads are in progress, TIERS_INVALID or TIERS_NO_MEMORY. */
TIERS_NODISCARD int tiers_reader_range(struct tiers_reader *reader, struct tiers_range *range);
/* Like tiers_reader_range, but never waits for the cold disk, and is not queued behind other reads
 * that wait for it. If the page needs a cold value, `done` gets TIERS_PENDING and no rows. Then
 * retry with tiers_reader_range. */
TIERS_NODISCARD int tiers_reader_range_warm(struct tiers_reader *reader, struct tiers_range *range);
/* Cancels the read of a page. `done` will not run, and `range` may be freed after the call. */
void tiers_reader_range_cancel(struct tiers_reader *reader, struct tiers_range *range);

/* Returns a revision after which no user key in [from, to) was deleted. to_len 0 means no upper
 * bound. The result covers at least the changes that a finished read has seen. It may be too high:
 * deletions of other keys can raise it, and so does tiers_open. Any thread. */
uint64_t tiers_range_revision_deleted(const struct tiers *tiers, const void *from, size_t from_len,
                                      const void *to, size_t to_len);

#ifdef __cplusplus
}
#endif

#endif
