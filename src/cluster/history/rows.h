/* The directory of the volume that is being written, in memory: one row for each change. */
#ifndef TIERKV_CLUSTER_HISTORY_ROWS_H
#define TIERKV_CLUSTER_HISTORY_ROWS_H

#include "cluster/history/tree.h"

struct row {
    uint64_t revision;
    uint32_t key, key_len;      /* Where it lies in `keys` */
    uint32_t position, command; /* See struct tree_row */
};

/* Begins as zeros. */
struct rows {
    struct row *rows; /* By revision */
    uint32_t *hashes; /* Of their keys */
    size_t n, capacity, hashes_capacity;
    unsigned char *keys;
    size_t keys_used, keys_capacity;
    size_t common;   /* So many first bytes all keys share */
    uint32_t *order; /* See rows_sorted: it has n_sorted numbers, of the first n_seen rows */
    size_t n_sorted, n_seen;
};

void rows_clear(struct rows *rows);
void rows_free(struct rows *rows);
/* Adds a change that comes after all others. 0 or -ENOMEM. */
int rows_add(struct rows *rows, const struct tree_row *row);

/* The last change of a key among the first `n` rows. Returns its number; SIZE_MAX: there is none. */
size_t rows_find(const struct rows *rows, const void *key, size_t key_len, size_t n);
/* How many rows come before that revision. */
size_t rows_before(const struct rows *rows, uint64_t revision);
void rows_get(const struct rows *rows, size_t i, struct tree_row *ret_row);
/* For a walk in another order, which comes to the row `soon`, and then to `later`. GCC would drop a call of it. */
__attribute__((always_inline)) static inline void rows_prefetch(const struct rows *rows,
                                                                size_t soon, size_t later)
{
    __builtin_prefetch(&rows->rows[later]);
    __builtin_prefetch(rows->keys + rows->rows[soon].key);
    __builtin_prefetch(rows->keys + rows->rows[soon].key + rows->rows[soon].key_len);
}

/* The numbers of the rows in the order of the tree, from malloc. A command that changes a key twice
 * has one there. *ret_n_keys: the number of keys. NULL: out of memory. */
uint32_t *rows_order(const struct rows *rows, size_t *ret_n, size_t *ret_n_keys);
/* The same order, but the rows keep it, and sort only what was added since. Valid until they change. */
const uint32_t *rows_sorted(struct rows *rows, size_t *ret_n);
/* How many of n rows in that order come before the place: see tree_compare. */
size_t rows_seek(const struct rows *rows, const uint32_t *order, size_t n, const void *key,
                 size_t key_len, uint64_t revision);

#endif
