/* Checks the structure of LMDB's file, without LMDB. See warm/lmdb/check.h. Runs on one thread, when the
 * index is opened.
 *
 * 1. Read both meta pages, choose the newer one, and check the length of the file.
 * 2. If the file is small enough to check whole, walk the tree of free pages.
 * 3. Walk the main tree, and the trees that it names, depth first. A bitmap reveals pages that are
 *    used twice.
 * 4. Compare the pages and rows of each tree with its stored counts.
 *
 * Each level of a tree has its own buffer, so that a parent stays in memory while the walk visits
 * its children. The walk ends at the first damage, and describes it in the error text.
 */
#include "warm/lmdb/check.h"

#include "base/error_text.h"
#include "base/file.h"
#include "base/key.h"
#include "warm/lmdb/lmdb_version.h"
#include "warm/lmdb/pages.h"
#include "warm/long_keys.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum content { CONTENT_FREE, CONTENT_MAIN, CONTENT_ROWS };

struct walk {
    struct warm_pages pages;
    unsigned char *used;   /* One bit for each page, set once a use of the page is seen */
    unsigned char *levels; /* Buffers: one page per tree level, and one for overflow pages */
    /* Check the whole file. If false, the walk skips the trees of user data and the free list. */
    bool whole;
    bool is_lenient; /* The walk does not read the overflow pages of rows */
};

/* The state of the walk through one tree. */
struct tree_state {
    enum content content;
    struct layout_tree expected;
    struct layout_tree counted;
    unsigned char last[TIERS_KEY_BYTES_MAX];
    size_t last_len;
    bool may_equal; /* `last` is a branch's key: the next key may equal it */
    bool started;
    bool is_cut; /* The walk has skipped pages of long keys, so its counts are incomplete */
};

/* ---- Checking that pages are used only once, and that keys ascend ---- */

/* Marks `n` pages as used. Reports damage if one of them does not exist, or is marked already. */
static int page_use(struct walk *walk, uint64_t page, uint64_t n)
{
    if (page < 2 || n > walk->pages.meta.last_page + 1 ||
        page > walk->pages.meta.last_page + 1 - n) {
        return warm_pages_damaged(&walk->pages, page, "does not exist, but something refers to it");
    }
    for (uint64_t at = page; at < page + n; at++) {
        unsigned char bit = (unsigned char)(1u << (at % 8));
        if ((walk->used[at / 8] & bit) != 0) {
            return warm_pages_damaged(&walk->pages, at, "has two uses");
        }
        walk->used[at / 8] |= bit;
    }
    return 0;
}

/* Whether `key` is in order after the previous key; if so, remembers it. Keys must ascend. Only the
 * key after a `separator`, the key of a branch node, may equal its predecessor. */
static bool key_in_order(struct tree_state *tree_state, const MDB_val *key, bool separator)
{
    int order = 1;
    if (tree_state->started && tree_state->content == CONTENT_FREE) {
        uint64_t last = layout_number_get(tree_state->last, 0, 8);
        uint64_t now = key->mv_size == 8 ? layout_number_get(key->mv_data, 0, 8) : 0;
        order = (now > last) - (now < last);
    } else if (tree_state->started) {
        order = key_compare(key->mv_data, key->mv_size, tree_state->last, tree_state->last_len);
    }
    if (key->mv_size == 0 || order < 0 || (order == 0 && !tree_state->may_equal) ||
        (tree_state->content == CONTENT_FREE && key->mv_size != 8)) {
        return false;
    }
    memcpy(tree_state->last, key->mv_data, key->mv_size);
    tree_state->last_len = key->mv_size;
    tree_state->may_equal = separator;
    tree_state->started = true;
    return true;
}

/* ---- Checking the data in leaf nodes ---- */

static int tree_walk(struct walk *walk, const struct layout_tree *tree, enum content content);

/* Checks a list of free pages, and marks them in the bitmap. The list is a count, followed by the
 * page numbers. */
static int free_list_check(struct walk *walk, uint64_t number, const MDB_val *data)
{
    if (data->mv_size < 8 || layout_number_get(data->mv_data, 0, 8) > data->mv_size / 8 - 1) {
        return warm_pages_damaged(&walk->pages, number, "has an impossible list of free pages");
    }
    uint64_t n = layout_number_get(data->mv_data, 0, 8);
    for (uint64_t i = 1; i <= n; i++) {
        int error = page_use(walk, layout_number_get(data->mv_data, 8 * i, 8), 1);
        if (error) {
            return error;
        }
    }
    return 0;
}

static bool is_named(const MDB_val *key, const char *name)
{
    return key->mv_size == strlen(name) && memcmp(key->mv_data, name, key->mv_size) == 0;
}

/* Checks a tree that the main tree names. Unless the whole file is checked, the trees of user data
 * are not walked. */
static int named_tree_walk(struct walk *walk, uint64_t number, const MDB_val *name,
                           const MDB_val *data)
{
    struct layout_tree tree = layout_tree_get(data->mv_data);
    if (is_named(name, WARM_USER_TREE) || is_named(name, WARM_BLOCKS_TREE) ||
        is_named(name, WARM_VALUES_TREE)) {
        if (!walk->whole) {
            return warm_pages_tree_check(&walk->pages, &tree, false);
        }
        return tree_walk(walk, &tree, CONTENT_ROWS);
    }
    if (is_named(name, WARM_SYSTEM_TREE) || is_named(name, WARM_SEGMENTS_TREE) ||
        is_named(name, WARM_META_TREE)) {
        return tree_walk(walk, &tree, CONTENT_ROWS);
    }
    return warm_pages_damaged(&walk->pages, number, "names an unknown tree");
}

static int content_check(struct walk *walk, const struct tree_state *tree_state, uint64_t number,
                         const struct warm_node *node, const MDB_val *data)
{
    switch (tree_state->content) {
    case CONTENT_FREE:
        return free_list_check(walk, number, data);
    case CONTENT_MAIN:
        if (node->flags != LAYOUT_NODE_TREE || data->mv_size != LAYOUT_TREE_BYTES) {
            return warm_pages_damaged(&walk->pages, number, "has an entry that is not a tree");
        }
        return named_tree_walk(walk, number, &node->key, data);
    case CONTENT_ROWS:
        break;
    }
    return 0;
}

/* Checks data on overflow pages. Reads a free list whole, but only the first page of
 * anything else. A value may own more pages than it needs. LMDB leaves
 * them if a shorter value replaces a longer one within a transaction. */
static int overflow_check(struct walk *walk, struct tree_state *tree_state, uint64_t number,
                          const struct warm_node *node)
{
    uint32_t page_bytes = walk->pages.meta.page_bytes;
    uint64_t first = layout_number_get(node->data, 0, 8);
    uint64_t needed = (LAYOUT_PAGE_HEADER_BYTES - 1 + (uint64_t)node->data_len) / page_bytes + 1;
    unsigned char *page = walk->levels + (size_t)WARM_PAGES_DEPTH_MAX * page_bytes;
    int error = page_use(walk, first, needed);
    if (error) {
        return error;
    }
    if (walk->is_lenient && tree_state->content == CONTENT_ROWS) {
        tree_state->counted.overflow_pages = tree_state->expected.overflow_pages;
        if (first + needed > walk->pages.file_pages) {
            return warm_pages_damaged(&walk->pages, first, "lies beyond the end of the file");
        }
        return 0;
    }
    error = warm_page_read(&walk->pages, first, LAYOUT_PAGE_OVERFLOW, page);
    if (error) {
        return error;
    }
    uint64_t n = layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 4);
    if (n < needed || first + n > walk->pages.file_pages) {
        return warm_pages_damaged(&walk->pages, first, "begins a value of the wrong length");
    }
    error = page_use(walk, first + needed, n - needed);
    if (error) {
        return error;
    }
    tree_state->counted.overflow_pages += n;
    MDB_val data = {.mv_size = node->data_len, .mv_data = page + LAYOUT_PAGE_HEADER_BYTES};
    if (n == 1 || tree_state->content != CONTENT_FREE) {
        return content_check(walk, tree_state, number, node, &data);
    }
    unsigned char *list = malloc(node->data_len);
    if (list == NULL) {
        return TIERS_NO_MEMORY;
    }
    data.mv_data = list;
    error = warm_pages_read(&walk->pages, list, node->data_len,
                            first * page_bytes + (uint64_t)LAYOUT_PAGE_HEADER_BYTES);
    if (error == 0) {
        error = content_check(walk, tree_state, number, node, &data);
    }
    free(list);
    return error;
}

/* Checks the order, the kind and the content of the `n` nodes of a leaf page, and counts them. */
static int leaf_check(struct walk *walk, struct tree_state *tree_state, uint64_t number,
                      const unsigned char *page, size_t n)
{
    tree_state->counted.leaf_pages++;
    int error = 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        struct warm_node node = warm_page_node(&walk->pages, page, i, false);
        if (!key_in_order(tree_state, &node.key, false)) {
            return warm_pages_damaged(&walk->pages, number, "has keys out of order");
        }
        tree_state->counted.entries++;
        MDB_val data = {.mv_size = node.data_len, .mv_data = (void *)(uintptr_t)node.data};
        if (node.flags == LAYOUT_NODE_ELSEWHERE) {
            error = overflow_check(walk, tree_state, number, &node);
        } else if (node.flags == 0 || tree_state->content == CONTENT_MAIN) {
            error = content_check(walk, tree_state, number, &node, &data);
        } else {
            error = warm_pages_damaged(&walk->pages, number, "has a node of kind %u", node.flags);
        }
    }
    return error;
}

/* ---- Walking through the pages of a tree ---- */

/* Checks a branch or leaf page, and all pages below it. The root has level 1.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by WARM_PAGES_DEPTH_MAX */
static int page_walk(struct walk *walk, struct tree_state *tree_state, uint64_t number,
                     unsigned level)
{
    unsigned char *page = walk->levels + (size_t)level * walk->pages.meta.page_bytes;
    bool branch = level < tree_state->expected.depth;
    int error = page_use(walk, number, 1);
    if (error) {
        return error;
    }
    error =
        warm_page_read(&walk->pages, number, branch ? LAYOUT_PAGE_BRANCH : LAYOUT_PAGE_LEAF, page);
    if (error) {
        return error;
    }
    size_t n = 0;
    error = warm_page_check(&walk->pages, number, page, branch, &n);
    if (error) {
        return error;
    }
    if (!branch) {
        return leaf_check(walk, tree_state, number, page, n);
    }
    tree_state->counted.branch_pages++;
    for (size_t i = 0; i < n && error == 0; i++) {
        struct warm_node node = warm_page_node(&walk->pages, page, i, true);
        if (i > 0 && !key_in_order(tree_state, &node.key, true)) {
            return warm_pages_damaged(&walk->pages, number, "has keys out of order");
        }
        if (i > 0 && !walk->whole && tree_state->content == CONTENT_ROWS &&
            warm_long_is_row(&node.key)) {
            tree_state->is_cut = true;
            break;
        }
        error = page_walk(walk, tree_state, node.page, level + 1);
    }
    return error;
}

/* Checks all pages of a tree, and compares their numbers with the tree's stored counts.
 * NOLINTNEXTLINE(misc-no-recursion): the main tree holds trees, those hold none */
static int tree_walk(struct walk *walk, const struct layout_tree *tree, enum content content)
{
    struct tree_state *tree_state = calloc(1, sizeof(*tree_state));
    unsigned char *levels = walk->levels;
    if (tree_state == NULL) {
        return TIERS_NO_MEMORY;
    }
    unsigned char *own = NULL;
    int error = 0;
    if (content != CONTENT_FREE && content != CONTENT_MAIN) {
        /* A named tree needs its own buffers, because the current ones still hold the pages of the
         * main tree. */
        own = malloc((size_t)(WARM_PAGES_DEPTH_MAX + 1) * walk->pages.meta.page_bytes);
        if (own == NULL) {
            error = TIERS_NO_MEMORY;
            goto done;
        }
        walk->levels = own;
    }
    *tree_state = (struct tree_state){.content = content, .expected = *tree};
    tree_state->counted.depth = tree->depth;
    tree_state->counted.root = tree->root;
    error = warm_pages_tree_check(&walk->pages, tree, content == CONTENT_FREE);
    if (error) {
        goto done;
    }
    if (tree->depth > 0) {
        error = page_walk(walk, tree_state, tree->root, 1);
        if (error) {
            goto done;
        }
    }
    if (!tree_state->is_cut && (tree_state->counted.branch_pages != tree->branch_pages ||
                                tree_state->counted.leaf_pages != tree->leaf_pages ||
                                tree_state->counted.overflow_pages != tree->overflow_pages ||
                                tree_state->counted.entries != tree->entries)) {
        error =
            warm_pages_damaged(&walk->pages, tree->root, "is the root of a tree with wrong counts");
    }
done:
    free(own);
    free(tree_state);
    walk->levels = levels;
    return error;
}

/* ---- Checking the meta pages, and starting the walk ---- */

/* Reads both meta pages, and chooses the current one. Returns 0 with *ret_known false if the file
 * is no LMDB file, and TIERS_VERSION if it has another format of LMDB. */
static int metas_read(struct walk *walk, bool *ret_known)
{
    *ret_known = false;
    walk->pages.meta.page_bytes = LAYOUT_PAGE_MIN;
    unsigned char page[LAYOUT_PAGE_HEADER_BYTES + LAYOUT_META_BYTES];
    ssize_t n = file_read(walk->pages.fd, page, sizeof(page), 0);
    struct layout_meta metas[2];
    if (n >= 0 && (n < (ssize_t)sizeof(page) || !layout_meta_get(page, &metas[0]))) {
        for (uint64_t at = LAYOUT_PAGE_MIN; at <= LAYOUT_PAGE_MAX; at *= 2) {
            /* Page 0 is no meta page, so the page size is unknown. Look for page 1 at each possible
             * size. */
            n = file_read(walk->pages.fd, page, sizeof(page), at);
            if (n == (ssize_t)sizeof(page) && layout_meta_get(page, &metas[1])) {
                return warm_pages_damaged(&walk->pages, 0, "is no meta page");
            }
        }
        return warm_lmdb_version_check_file(walk->pages.fd, walk->pages.name,
                                            walk->pages.error_text, walk->pages.error_text_size);
    }
    if (n < 0) {
        return warm_pages_read(&walk->pages, page, sizeof(page), 0);
    }
    uint32_t page_bytes = metas[0].page_bytes;
    if (page_bytes < LAYOUT_PAGE_MIN || page_bytes > LAYOUT_PAGE_MAX ||
        (page_bytes & (page_bytes - 1)) != 0) {
        return warm_pages_damaged(&walk->pages, 0, "names an impossible page size");
    }
    walk->pages.meta.page_bytes = page_bytes;
    int error = warm_pages_read(&walk->pages, page, sizeof(page), page_bytes);
    if (error) {
        return error;
    }
    if (!layout_meta_get(page, &metas[1]) || metas[1].page_bytes != page_bytes) {
        return warm_pages_damaged(&walk->pages, 1, "is no meta page");
    }
    *ret_known = true;
    return warm_pages_meta_choose(&walk->pages, metas);
}

static int trees_walk(struct walk *walk)
{
    walk->used = calloc(walk->pages.meta.last_page / 8 + 1, 1);
    walk->levels = malloc((size_t)(WARM_PAGES_DEPTH_MAX + 1) * walk->pages.meta.page_bytes);
    int error = TIERS_NO_MEMORY;
    if (walk->used == NULL || walk->levels == NULL) {
        goto done;
    }
    if (walk->whole) {
        error = tree_walk(walk, &walk->pages.meta.free, CONTENT_FREE);
        if (error) {
            goto done;
        }
    }
    error = tree_walk(walk, &walk->pages.meta.main, CONTENT_MAIN);
done:
    free(walk->used);
    free(walk->levels);
    return error;
}

static int file_walk(struct walk *walk, uint64_t bytes_max)
{
    bool known = false;
    int error = metas_read(walk, &known);
    if (error || !known) {
        return error;
    }
    error = warm_pages_length_check(&walk->pages);
    if (error) {
        return error;
    }
    walk->whole = walk->pages.meta.last_page < bytes_max / walk->pages.meta.page_bytes;
    if (walk->whole) {
        (void)posix_fadvise(walk->pages.fd, 0, 0, POSIX_FADV_WILLNEED);
    }
    return trees_walk(walk);
}

int warm_check(const char *path, uint64_t bytes_max, bool is_lenient, bool *ret_is_whole,
               char *error_text, size_t error_text_size)
{
    struct walk walk = {.pages = {.fd = file_open(AT_FDCWD, path, O_RDONLY, 0),
                                  .name = path,
                                  .error_text = error_text,
                                  .error_text_size = error_text_size},
                        .is_lenient = is_lenient};
    if (walk.pages.fd == -1) {
        *ret_is_whole = false; /* LMDB will create the file, or report why it cannot open it */
        return 0;
    }
    int error = file_walk(&walk, bytes_max);
    (void)close(walk.pages.fd);
    if (error == 0) {
        *ret_is_whole = walk.whole;
    }
    return error;
}
