/* Copies the rows of a warm tier: reads them from a snapshot, and fills a new index with them. The
 * row of a key is its item, whichever run has it.
 */
#ifndef TIERS_WARM_COPY_H
#define TIERS_WARM_COPY_H

#include "warm/warm.h"

enum warm_copy_table {
    WARM_COPY_USER,
    WARM_COPY_SYSTEM,
    WARM_COPY_SEGMENTS,
    WARM_COPY_DICTIONARIES, /* Their row, if the index may have frames. With runs, also the rows of warm/purge.h */
    WARM_COPY_TABLES
};

struct warm_copy_row {
    const void *key, *bytes;
    size_t key_len, len;
    union {                          /* Decoded */
        struct warm_item item;       /* In the tables of keys */
        struct warm_segment segment; /* In that of segments */
    };
};

/* Decodes the bytes of a received row. The row of the dictionaries fills that empty set. TIERS_CORRUPT, TIERS_NO_MEMORY. */
struct warm_dictionaries;
int warm_copy_row_decode(enum warm_copy_table table, struct warm_copy_row *row,
                         struct warm_dictionaries *dictionaries);

/* ---- Reading: one thread ---- */

struct warm_copy; /* A pinned snapshot */

int warm_copy_open(struct warm *warm, struct warm_copy **ret_copy);
void warm_copy_close(struct warm_copy *copy);
void warm_copy_position(const struct warm_copy *copy, struct tiers_position *ret_position);
/* What a receiver must know. Each step includes those before. */
enum warm_copy_needs {
    WARM_COPY_PLAIN,
    WARM_COPY_CLAIMS,
    WARM_COPY_FRAMES,
    WARM_COPY_LONG_KEYS,
    /* The rows stay the same, but no earlier release will open the new index: */
    WARM_COPY_RUNS,
    WARM_COPY_WIDE
};
enum warm_copy_needs warm_copy_needs(const struct warm_copy *copy);
/* Moves to the first row of a table. */
int warm_copy_table(struct warm_copy *copy, enum warm_copy_table table);
/* The next row, in key order. It is valid until the next call. TIERS_NOT_FOUND: there are no more rows. */
int warm_copy_next(struct warm_copy *copy, struct warm_copy_row *ret_row);
/* The snapshot, for look-ups and values. */
struct warm_read *warm_copy_read(struct warm_copy *copy);

/* ---- Filling: one thread ---- */

struct warm_fill;

/* Creates the index in `directory`, which must exist and be empty, or hold a durable fill. */
int warm_fill_open(const char *directory, enum warm_copy_needs needs, struct warm_fill **ret_fill,
                   char *error_text, size_t error_text_size);
/* Before the first row. From now on each commit is durable, so that a later fill can go on with the same rows. This one
 * begins after `n_keys` keys; TIERS_CORRUPT: the index has fewer. `dictionaries` is NULL, or an empty set that gets the
 * stored ones. Needs WARM_COPY_RUNS. */
int warm_fill_resume(struct warm_fill *fill, uint64_t n_keys,
                     struct warm_dictionaries *dictionaries);
/* Commits the rows so far, if there are new ones. */
int warm_fill_commit(struct warm_fill *fill);
/* The transaction for a change of about so many bytes, valid until the next call. */
int warm_fill_write(struct warm_fill *fill, size_t bytes, struct warm_write **ret_write);
/* Adds a decoded row. Keys and segments must come in their order. TIERS_CORRUPT: they do not. */
int warm_fill_row(struct warm_fill *fill, enum warm_copy_table table,
                  const struct warm_copy_row *row);
/* A snapshot of the rows so far, valid until the next row, snapshot or warm_fill_end. */
int warm_fill_read(struct warm_fill *fill, struct warm_read **ret_read);
/* Stores the position and makes everything durable. */
int warm_fill_end(struct warm_fill *fill, const struct tiers_position *position);
/* Call it after a failure, too. */
void warm_fill_close(struct warm_fill *fill);

#endif
