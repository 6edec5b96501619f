/* Reads the keys below a prefix that the caller may read, as they were at one revision. It skips the others
 * without a look at them.
 *
 * The engine gives pages, each as of its own revision. If these differ, the history tells what has changed in
 * between, and the rows are brought up to the revision of the last page.
 *
 * Failures are answered here: 413 for a tree beyond the limits. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_TREE_H
#define TIERKV_API_CONSUL_TREE_H

#include "api/consul/sight.h"
#include "front/request.h"
#include "watch/ranges.h"

/* Of keys, values and rows */
#define TREE_BYTES_MAX (96u << 20)

struct tree {
    /* Set by the caller */
    bool values;
    h2o_iovec_t
        separator; /* If not empty, one key may stand for all with its name: tree_name_length() */
    void (*done)(struct request *request);

    struct range_keys keys;
    /* Results */
    struct tiers_row *rows; /* By key */
    size_t n, bytes;
    /* If not exact, some rows may be newer than the revision: the history could not tell. */
    uint64_t revision;
    bool is_exact;
    struct sight sight; /* Of the rows */

    /* The rest is for tree.c */
    struct request *request;
    struct loop *loop;
    void *own;           /* The request's, while the history is asked */
    h2o_mem_pool_t pool; /* Keys and values */
    size_t capacity, n_read;
    uint64_t last_revision;
    unsigned attempts;
    struct tiers_range range;
    bool reading, has_page;
    struct grants *grants;  /* Those of the sight */
    struct sight_part part; /* What is left of the part that is read */
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
};

/* Lives in the request's pool. Borrows the prefix. */
struct tree *tree_new(h2o_req_t *req, struct loop *loop, h2o_iovec_t prefix);
/* Calls `done` later, never within this call, or answers the request. */
void tree_read(struct tree *tree, struct request *request);
/* Frees the rows. */
void tree_clear(struct tree *tree);
/* A key's name ends behind the first separator that follows the prefix. */
size_t tree_name_length(const struct tree *tree, const struct tiers_row *row);
/* Whether the key has the name of the one before it. */
bool tree_name_repeats(const struct tree *tree, const struct tiers_row *before,
                       const struct tiers_row *row);

#endif
