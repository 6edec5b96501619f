/* The in-memory index of the volume that is being written: one row for each change.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_ROWS_H
#define TIERKV_HISTORY_JOURNAL_ROWS_H

#include "history/journal/tree.h"

struct row {
    uint64_t revision;
    uint32_t key, key_len; /* The key's offset in `keys`, and its length */
    /* The offset of the change's log entry in the volume; and twice the command's index in that
     * entry, plus 1 for a delete. */
    uint32_t position, command;
};

/* A growing array of rows. Initialize it with zeros. */
struct rows {
    struct row *rows; /* In the order of adding, which for a writer is by revision */
    uint32_t *hashes; /* The hash of each row's key */
    size_t n, capacity, hashes_capacity;
    unsigned char *keys;
    size_t keys_used, keys_capacity;
    size_t common; /* The length of the prefix that all keys share */
    /* The cached result of rows_sorted(): n_sorted row numbers in key order. It covers the first
     * n_seen rows. */
    uint32_t *order;
    size_t n_sorted, n_seen;
    uint64_t n_scanned; /* The hashes that rows_find_before() has passed since the last sorting */
};

void rows_clear(struct rows *rows);
void rows_free(struct rows *rows);
/* Adds a change that comes after all others. 0 or -ENOMEM. */
int rows_add(struct rows *rows, const struct tree_row *row);

/* Returns the number of the key's last row among the first `n` rows, or SIZE_MAX if there is none.
 */
size_t rows_find(const struct rows *rows, const void *key, size_t key_len, size_t n);
/* Like rows_find, among the rows before `revision`. Many calls make it sort the rows. */
size_t rows_find_before(struct rows *rows, const void *key, size_t key_len, uint64_t revision);
/* Returns how many rows come before `revision`. */
size_t rows_before(const struct rows *rows, uint64_t revision);
void rows_get(const struct rows *rows, size_t i, struct tree_row *ret_row);
/* Prefetches the key of row `soon`, and the row `later`, for a caller that does not visit the rows
 * in array order. Always inlined, because GCC would drop the call. */
__attribute__((always_inline)) static inline void rows_prefetch(const struct rows *rows,
                                                                size_t soon, size_t later)
{
    __builtin_prefetch(&rows->rows[later]);
    __builtin_prefetch(rows->keys + rows->rows[soon].key);
    __builtin_prefetch(rows->keys + rows->rows[soon].key + rows->rows[soon].key_len);
}

/* Returns the numbers of the rows, sorted by key and then newest first, or NULL if out of memory.
 * The caller frees them. A command that changes a key twice gets one row. Sets *ret_n_keys to the
 * number of distinct keys. */
uint32_t *rows_order(const struct rows *rows, size_t *ret_n, size_t *ret_n_keys);
/* Like rows_order, for the rows from `first` up to `end`, which is excluded. */
uint32_t *rows_order_part(const struct rows *rows, size_t first, size_t end, size_t *ret_n);
/* Like rows_order, but caches the result, and sorts only the rows added since. The result is valid
 * until the rows change. */
const uint32_t *rows_sorted(struct rows *rows, size_t *ret_n);
/* Returns how many of the n rows in `order` come before this key and revision, by tree_compare. */
size_t rows_seek(const struct rows *rows, const uint32_t *order, size_t n, const void *key,
                 size_t key_len, uint64_t revision);

#endif
