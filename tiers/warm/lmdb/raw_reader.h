/* Finds the rows of an LMDB file whose pages may be damaged, as of one of its last two
 * transactions. Use it from one thread.
 *
 * A walk follows a tree as far as its pages are sound. The pages that no walk has reached, and that
 * are not free, are *strays*: they are damaged, or lay below a damaged page. The caller must verify
 * each row, by the row's own checksum.
 *
 * A page that the disk cannot read counts as damaged, and is added to a struct
 * raw_reader_failed_reads. Errors: TIERS_NO_MEMORY, and those of the visitor.
 */
#ifndef TIERS_WARM_LMDB_RAW_READER_H
#define TIERS_WARM_LMDB_RAW_READER_H

#include "warm/row.h"

struct raw_reader_reader;

/* A list of the pages that the disk could not read. Initialize it with zeros; the caller frees
 * `offsets`. */
struct raw_reader_failed_reads {
    uint64_t *offsets;
    size_t n, capacity, page_bytes;
    bool has_meta_page;
    bool is_incomplete; /* Some offsets are missing, because an allocation failed */
};

struct raw_reader_visitor {
    /* Receives a possible row. `bytes` begin with the row, and may extend beyond it. `key` and
     * `len` come from its leaf: both may be damaged, and are empty in raw_reader_visit_strays. If
     * the row tells its own size, the callback cuts `bytes` to it. Returns 0 to accept the row,
     * TIERS_NOT_FOUND to skip it, or an error. */
    int (*row)(void *context, const MDB_val *key, size_t len, MDB_val *bytes);
    /* Receives the key range of a damaged page: from `low` on, and below `high`. An empty key means
     * no bound. */
    int (*span)(void *context, const MDB_val *low, const MDB_val *high);
    void *context;
};

/* A `span` callback that ignores damaged pages. */
[[nodiscard]] int raw_reader_ignore_span(void *context, const MDB_val *low, const MDB_val *high);

/* Prepares to read the LMDB file `fd`. `age` 0 selects the last transaction that the meta pages
 * name, and 1 the one before. With `trusts_free_list`, a page in LMDB's free list belongs to no
 * tree; without it, no strays are searched. Returns TIERS_CORRUPT if the meta page, the free list
 * or the list of trees is damaged. */
[[nodiscard]] int raw_reader_open(int fd, unsigned age, bool trusts_free_list,
                                  struct raw_reader_failed_reads *failed_reads,
                                  struct raw_reader_reader **ret_remains);
void raw_reader_close(struct raw_reader_reader *reader); /* NULL is ignored */
uint64_t raw_reader_transaction(const struct raw_reader_reader *reader);
/* Whether a tree has led to a free page. Then either the tree or the free list is damaged. */
bool raw_reader_has_conflict(const struct raw_reader_reader *reader);
/* The number of rows that a tree should have. */
uint64_t raw_reader_row_count(const struct raw_reader_reader *reader, const char *tree);

/* Visits the rows and the damaged pages of a tree, in key order. Each tree can be walked only once.
 */
[[nodiscard]] int raw_reader_walk(struct raw_reader_reader *reader, const char *tree,
                                  const struct raw_reader_visitor *visitor);
/* Visits the rows on all strays, in file order and without their keys. */
[[nodiscard]] int raw_reader_visit_strays(struct raw_reader_reader *reader,
                                          const struct raw_reader_visitor *visitor);
/* Visits the rows of those strays that are leaves, with their keys. Any row of a damaged leaf may
 * be missing. */
[[nodiscard]] int raw_reader_visit_stray_leaves(struct raw_reader_reader *reader,
                                                const struct raw_reader_visitor *visitor);

#endif
