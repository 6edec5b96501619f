/* Reads and decodes LMDB's pages without LMDB, for code that checks them. No byte of the file is
 * trusted.
 *
 * On damage a function returns TIERS_CORRUPT, and writes an error text that names the file and the
 * page. A struct warm_pages belongs to one thread.
 */
#ifndef TIERS_WARM_LMDB_PAGES_H
#define TIERS_WARM_LMDB_PAGES_H

#include "warm/lmdb/layout.h"

#include <lmdb.h>

#define WARM_PAGES_DEPTH_MAX 32

struct warm_pages {
    int fd;
    const char *name;
    struct layout_meta meta; /* The newer meta page. Set its page_bytes before the first read */
    uint64_t file_pages;     /* Length of the file, in pages */
    uint64_t bytes_read;
    char *error_text; /* Receives the description of a failure. May be NULL */
    size_t error_text_size;
    /* End each error text about damage with the source location of the failed check. */
    bool text_names_check;
};

/* A node of a branch or leaf page; key and data point into it. */
struct warm_node {
    uint32_t data_len; /* In a leaf: the size of the row's data */
    uint64_t page;     /* In a branch: the child page */
    unsigned flags;
    MDB_val key;
    const unsigned char *data; /* In a leaf: the data, or the number of its overflow page */
    size_t bytes;              /* Size of the node in the page */
};

/* Writes an error text about the damaged page, and notes the caller as the check that has found it
 * (base/damage_site.h). Returns TIERS_CORRUPT. */
#define warm_pages_damaged(...) warm_pages_damaged_at(__FILE__, __LINE__, __VA_ARGS__)
[[nodiscard]] int warm_pages_damaged_at(const char *file, int line, struct warm_pages *pages,
                                        uint64_t page, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

/* Reads `n` bytes of the file. Returns 0, TIERS_IO, or TIERS_CORRUPT if the file is too short. */
[[nodiscard]] int warm_pages_read(struct warm_pages *pages, void *bytes, size_t n, uint64_t offset);

/* Chooses the newer of the two meta pages as pages->meta. Even transactions write page 0, odd ones
 * page 1. So the pages must belong to consecutive transactions; otherwise one is damaged, and the
 * older might pass for the newer. 0 or TIERS_CORRUPT. */
[[nodiscard]] int warm_pages_meta_choose(struct warm_pages *pages,
                                         const struct layout_meta metas[2]);

/* Sets file_pages, and checks that the meta page's last page number is plausible for a file of that
 * length. The number may lie beyond the file, since pages at the end may never have been written.
 * Returns 0, TIERS_CORRUPT or TIERS_IO. */
[[nodiscard]] int warm_pages_length_check(struct warm_pages *pages);

/* Reads one page, and checks its number and kind. */
[[nodiscard]] int warm_page_read(struct warm_pages *pages, uint64_t number, unsigned flags,
                                 unsigned char *bytes);
/* Checks the bounds of all nodes of a page, and sets *ret_n to their number. Returns 0 or
 * TIERS_CORRUPT. */
[[nodiscard]] int warm_page_check(struct warm_pages *pages, uint64_t number,
                                  const unsigned char *page, bool branch, size_t *ret_n);
/* Decodes node `i` of a page that may be damaged. Returns false if the node lies outside the page's
 * area for nodes. */
bool warm_page_node_find(const struct warm_pages *pages, const unsigned char *page, size_t i,
                         bool branch, struct warm_node *ret_node);
/* Returns a node. The page must have passed warm_page_check. */
struct warm_node warm_page_node(const struct warm_pages *pages, const unsigned char *page, size_t i,
                                bool branch);

/* Checks the root, depth and flags of a tree. Set `numbers` if the tree must have integer keys.
 * Returns 0 or TIERS_CORRUPT. */
[[nodiscard]] int warm_pages_tree_check(struct warm_pages *pages, const struct layout_tree *tree,
                                        bool numbers);

#endif
