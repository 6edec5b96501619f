/* Finds the rows of an LMDB file whose pages may be damaged, as of one of its two transactions. One thread.
 *
 * A walk follows a tree as far as its pages are sound. The pages that no walk has reached, and that are not free, are
 * *strays*: they are damaged, or lay below a damaged page. Only the caller can tell what a row is, by the row's own check.
 *
 * A page that the disk cannot read counts as damaged, and is noted. Errors: TIERS_NO_MEMORY, and those of the visitor. */
#ifndef TIERS_RECOVER_REMAINS_H
#define TIERS_RECOVER_REMAINS_H

#include "warm/row.h"

struct warm_remains;

/* The reads that have failed. Begins as zeros; the caller frees `offsets`. */
struct warm_unread {
    uint64_t *offsets;
    size_t n, capacity, page_bytes;
    bool has_meta_page;
    bool is_incomplete; /* Memory was short */
};

struct warm_remains_visitor {
    /* `bytes` begin with the row, and may go on behind it. `key` and `len` are what its leaf says: both may be damaged,
     * and are empty for a stray. If the row tells its own size, `bytes` get that. TIERS_NOT_FOUND: this is no such row. */
    int (*row)(void *context, const MDB_val *key, size_t len, MDB_val *bytes);
    /* A damaged page has had the keys from `low` on and below `high`. An empty one is no bound. */
    int (*span)(void *context, const MDB_val *low, const MDB_val *high);
    void *context;
};

/* The `span` of a visitor that needs none. */
int warm_remains_pass(void *context, const MDB_val *low, const MDB_val *high);

/* `age` 0: the last transaction that the meta pages name; 1: the one before. With `heeds_free_list`, a page in that
 * list belongs to no tree. Without it there are no strays. TIERS_CORRUPT: the meta page or the list is damaged. */
int warm_remains_open(int fd, unsigned age, bool heeds_free_list, struct warm_unread *unread,
                      struct warm_remains **ret_remains);
void warm_remains_close(struct warm_remains *remains); /* NULL is ignored */
uint64_t warm_remains_transaction(const struct warm_remains *remains);
/* Whether a tree has led to a free page. Then either the tree is damaged, or the list. */
bool warm_remains_conflict(const struct warm_remains *remains);
/* The number of rows that a tree should have. */
uint64_t warm_remains_entries(const struct warm_remains *remains, const char *tree);

/* In key order. Walk each tree once. */
int warm_remains_walk(struct warm_remains *remains, const char *tree,
                      const struct warm_remains_visitor *visitor);
/* In the order of the file. */
int warm_remains_strays(struct warm_remains *remains, const struct warm_remains_visitor *visitor);
/* Only the strays that are leaves, with the keys of their rows. Any row of a damaged leaf may be missing. */
int warm_remains_leaves(struct warm_remains *remains, const struct warm_remains_visitor *visitor);

#endif
