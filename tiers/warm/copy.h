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
    WARM_COPY_RUNS /* The rows are the same, but no earlier release will open the new index */
};
enum warm_copy_needs warm_copy_needs(const struct warm_copy *copy);
/* Moves to the first row of a table. */
int warm_copy_table(struct warm_copy *copy, enum warm_copy_table table);
/* The next row, in key order. It is valid until the next call. TIERS_NOT_FOUND: there are no more rows. */
int warm_copy_next(struct warm_copy *copy, const void **ret_key, size_t *ret_key_len,
                   const void **ret_row, size_t *ret_row_len);
/* Decodes a row of the table of segments. False: it is damaged. */
bool warm_copy_segment(const void *key, size_t key_len, const void *row, size_t row_len,
                       struct warm_segment *ret_segment);

/* ---- Filling: one thread ---- */

struct warm_fill;

/* Creates the index in `directory`, which must exist and be empty. */
int warm_fill_open(const char *directory, enum warm_copy_needs needs, struct warm_fill **ret_fill,
                   char *error_text, size_t error_text_size);
/* Adds a row. Tables must come in their order, and their rows in key order. TIERS_CORRUPT: malformed or out of order. */
int warm_fill_row(struct warm_fill *fill, enum warm_copy_table table, const void *key,
                  size_t key_len, const void *row, size_t row_len);
/* Stores the position and makes everything durable. TIERS_CORRUPT: the digests of all rows do not
 * add up to the position's state hash, or a frame lacks its dictionary. */
int warm_fill_end(struct warm_fill *fill, const struct tiers_position *position);
/* Call it after a failure, too. */
void warm_fill_close(struct warm_fill *fill);

#endif
