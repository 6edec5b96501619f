/* Keys in order: a scan by the applier, and pages for readers. tiers/tiers.h includes this header. */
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
    const void *value; /* NULL: it was not asked for, or lies on the cold disk */

    /* Only in a page whose tiers_range_options ask for them. A row with its value always has `tier`: where the page has read that */
    uint8_t tier;      /* enum tiers_tier: the fastest one that has the value */
    uint8_t heat;      /* 0 to 15: about how often the key was accessed recently */
    bool matches;      /* It contains the text */
    uint32_t match_at; /* Offset of the first match */
};

/* Calls `visit` for each key of a space from `from` on and before `to`, in order, after the last
 * change. to_len 0: there is no end. Inside or outside a group. Reads no value from the cold disk;
 * system keys always have theirs. `visit` must not change the store. If it returns a value other
 * than 0, the scan ends and returns that value. An applier function: see tiers/tiers.h. */
int tiers_scan(struct tiers *tiers, enum tiers_space space, const void *from, size_t from_len,
               const void *to, size_t to_len,
               int (*visit)(void *context, const struct tiers_row *row), void *context);
/* The same, but rows have no values. So it decompresses none, and a damaged one cannot fail it. */
int tiers_scan_keys(struct tiers *tiers, enum tiers_space space, const void *from, size_t from_len,
                    const void *to, size_t to_len,
                    int (*visit)(void *context, const struct tiers_row *row), void *context);

#define TIERS_CONTAINS_BYTES_MAX 256

/* For browsing and searching. Zeros ask for nothing. The bytes are copied when the read begins. */
struct tiers_range_options {
    bool details;    /* Rows get `tier` and `heat` */
    bool skips_cold; /* A row comes without its value if only the cold disk has that */
    /* Rows get `matches`: of their values if those are read, else of their keys. ASCII case is ignored */
    struct tiers_key contains;
    /* A key that has the separator behind its first `prefix_len` bytes is in a folder, whose name ends
     * there. The page has only the first key of each folder, without its value, and seeks past the others.
     * The separator is at most as long as a key */
    struct tiers_key separator;
    size_t prefix_len;
};

/* A page of a range: its first keys, in order, all as they were at one position. The caller fills in
 * the first part, and keeps the struct until `done` has run or the read was cancelled. */
struct tiers_range {
    enum tiers_space space;
    const void *from; /* The first key, if it exists */
    size_t from_len;  /* 0: from the first key of the space */
    const void *to;   /* The page ends before this key */
    size_t to_len;    /* 0: there is no end */
    size_t keys_max;  /* 1 to 10000 */
    size_t bytes_max; /* Of keys and values together; the first row comes in any case */
    bool values;      /* Read the values, from all tiers */
    /* Runs inside a later tiers_reader_complete of this reader. The results are valid during the
     * call. It may start and cancel other reads. */
    void (*done)(struct tiers_range *range, int status);
    void *owner; /* For the caller */

    struct tiers_row *rows; /* Results */
    size_t n;
    bool more; /* There are further keys */
    struct tiers_position position;

    void *operation_; /* For the engine */

    struct tiers_range_options
        options; /* The caller fills them in, except for tiers_reader_range */
};

/* Reads a page. Always answers later, on the thread of the reader, which it never blocks. Does not
 * count as an access, and moves no value: see tiers_reader_touch.
 * 0; TIERS_BUSY: too many reads are in progress;
 * TIERS_INVALID; TIERS_NO_MEMORY. */
int tiers_reader_range(struct tiers_reader *reader, struct tiers_range *range);
/* The same, with range->options. */
int tiers_reader_range_with_options(struct tiers_reader *reader, struct tiers_range *range);
/* The same for a page that must not wait for the cold disk, nor behind pages that do. If only that disk
 * has one of its values, `done` gets TIERS_PENDING and no rows: ask again with the call above. */
int tiers_reader_range_warm(struct tiers_reader *reader, struct tiers_range *range);
/* Cancels any of them: `done` will not run, and `range` may be freed after the call. */
void tiers_reader_range_cancel(struct tiers_reader *reader, struct tiers_range *range);

#ifdef __cplusplus
}
#endif

#endif
