/* Copies the rows of a warm tier: reads them from a snapshot, and fills a new index with them. Each
 * key gives one row, with its current *item*: the metadata, and the value or its location. */
#ifndef TIERS_WARM_COPY_H
#define TIERS_WARM_COPY_H

#include "warm/warm.h"

enum warm_copy_table {
    WARM_COPY_USER,
    WARM_COPY_SYSTEM,
    WARM_COPY_SEGMENTS,
    /* The row of the zstd dictionaries, and the rows of the state of purges (warm/purge.h). */
    WARM_COPY_DICTIONARIES,
    WARM_COPY_TABLES
};

struct warm_copy_row {
    const void *key;
    const void *bytes; /* NULL if `item` has yet to be encoded, in `len` bytes */
    size_t key_len, len;
    union {                          /* The decoded `bytes` */
        struct warm_item item;       /* For WARM_COPY_USER and WARM_COPY_SYSTEM */
        struct warm_segment segment; /* For WARM_COPY_SEGMENTS */
    };
};

struct warm_dictionaries;
/* Decodes the bytes of a received row. The row of the dictionaries is loaded into `dictionaries`,
 * which must be empty. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY. */
[[nodiscard]] int warm_copy_row_decode(enum warm_copy_table table, struct warm_copy_row *row,
                                       struct warm_dictionaries *dictionaries);

/* ---- Reading all rows from a snapshot (a *copy*); for one thread ---- */

struct warm_copy; /* Reads the rows of one snapshot, which stays open until warm_copy_close. */

[[nodiscard]] int warm_copy_open(struct warm *warm, struct warm_copy **ret_copy);
void warm_copy_close(struct warm_copy *copy);
void warm_copy_position(const struct warm_copy *copy, struct tiers_position *ret_position);
/* Moves to the first row of a table. */
[[nodiscard]] int warm_copy_table(struct warm_copy *copy, enum warm_copy_table table);
/* Reads the next row, in key order. The row is valid until the next call. Returns TIERS_NOT_FOUND
 * at the end of the table. */
[[nodiscard]] int warm_copy_next(struct warm_copy *copy, struct warm_copy_row *ret_row);
/* Returns the copy's snapshot, for reading keys and values. */
struct warm_read *warm_copy_read(struct warm_copy *copy);
/* Returns the directory of the index. */
const char *warm_copy_directory(struct warm_copy *copy);

/* ---- Writing such rows to a new index (a *fill*); for one thread ---- */

struct warm_fill;

/* Creates the index in `directory`, which must exist. The directory is empty, or holds an
 * interrupted fill that warm_fill_resume has made durable. `map_bytes` is as for warm_open. */
[[nodiscard]] int warm_fill_open(const char *directory, uint64_t map_bytes,
                                 struct warm_fill **ret_fill, char *error_text,
                                 size_t error_text_size);
/* Makes each later commit durable, so that an interrupted fill can be resumed with the same rows.
 * Call it before the first row.
 *
 * The caller continues after the first `n_keys` keys. Returns TIERS_CORRUPT if the index has fewer.
 * `dictionaries` is NULL, or an empty set that receives the stored dictionaries.
 */
[[nodiscard]] int warm_fill_resume(struct warm_fill *fill, uint64_t n_keys,
                                   struct warm_dictionaries *dictionaries);
/* Commits the rows so far, if there are new ones. */
[[nodiscard]] int warm_fill_commit(struct warm_fill *fill);
/* Provides the write transaction for a change of about `bytes`. The transaction is valid until the
 * next call. */
[[nodiscard]] int warm_fill_write(struct warm_fill *fill, size_t bytes,
                                  struct warm_write **ret_write);
/* Adds a decoded row. Returns TIERS_CORRUPT if keys or segments do not ascend. */
[[nodiscard]] int warm_fill_row(struct warm_fill *fill, enum warm_copy_table table,
                                const struct warm_copy_row *row);
/* Commits the rows so far, and opens a snapshot of them. The snapshot is valid until the next row,
 * snapshot or warm_fill_end. */
[[nodiscard]] int warm_fill_read(struct warm_fill *fill, struct warm_read **ret_read);
/* Stores `position`, the point in the log that the copied state has reached, and makes the index
 * durable. */
[[nodiscard]] int warm_fill_end(struct warm_fill *fill, const struct tiers_position *position);
/* After TIERS_NO_SPACE, returns whether the map was too small, and not the disk. Also gets the size
 * of the map. */
bool warm_fill_map_is_full(const struct warm_fill *fill, uint64_t *ret_map_bytes);
/* Discards uncommitted rows, closes the index and frees the fill. Call it after a failure too. */
void warm_fill_close(struct warm_fill *fill);

#endif
