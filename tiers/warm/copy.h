/* Copies the rows of a warm tier: reads them from a snapshot, and fills a new index with them. The
 * rows keep their stored form. Only their checks, digests and pointers are looked at.
 */
#ifndef TIERS_WARM_COPY_H
#define TIERS_WARM_COPY_H

#include "warm/warm.h"

enum warm_copy_table {
    WARM_COPY_USER,
    WARM_COPY_SYSTEM,
    WARM_COPY_SEGMENTS,
    WARM_COPY_DICTIONARIES, /* One row, if the index may have frames */
    WARM_COPY_TABLES
};

/* ---- Reading: one thread ---- */

struct warm_copy; /* A pinned snapshot */

int warm_copy_open(struct warm *warm, struct warm_copy **ret_copy);
void warm_copy_close(struct warm_copy *copy);
void warm_copy_position(const struct warm_copy *copy, struct tiers_position *ret_position);
/* Whether items may have claims: a program of release 0.1 does not know them. */
bool warm_copy_has_claims(const struct warm_copy *copy);
/* Whether items may have frames, and claims: a program of release 0.2 does not know frames. */
bool warm_copy_has_frames(const struct warm_copy *copy);
/* Whether rows may have long keys, and frames. */
bool warm_copy_has_long_keys(const struct warm_copy *copy);
/* Moves to the first row of a table. */
int warm_copy_table(struct warm_copy *copy, enum warm_copy_table table);
/* The next row, in key order. It is valid until close. TIERS_NOT_FOUND: there are no more rows. */
int warm_copy_next(struct warm_copy *copy, const void **ret_key, size_t *ret_key_len,
                   const void **ret_row, size_t *ret_row_len);
/* Decodes a row of the table of segments. False: it is damaged. */
bool warm_copy_segment(const void *key, size_t key_len, const void *row, size_t row_len,
                       struct warm_segment *ret_segment);

/* ---- Filling: one thread ---- */

struct warm_fill;

/* Creates the index in `directory`, which must exist and be empty. */
int warm_fill_open(const char *directory, struct warm_fill **ret_fill, char *error_text,
                   size_t error_text_size);
/* Adds a row. Rows of a table must come in key order. TIERS_CORRUPT: malformed or out of order. */
int warm_fill_row(struct warm_fill *fill, enum warm_copy_table table, const void *key,
                  size_t key_len, const void *row, size_t row_len);
/* Stores the position and makes everything durable. TIERS_CORRUPT: the digests of all rows do not
 * add up to the position's state hash, or a frame lacks its dictionary. */
int warm_fill_end(struct warm_fill *fill, const struct tiers_position *position);
/* Call it after a failure, too. */
void warm_fill_close(struct warm_fill *fill);

#endif
