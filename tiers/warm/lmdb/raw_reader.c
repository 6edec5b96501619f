/* Reads the rows of a damaged LMDB file page by page, without LMDB. See warm/lmdb/raw_reader.h.
 *
 * 1. The opening chooses a meta page, marks the free pages, and reads the roots of the named trees.
 *    Damage in any of these is TIERS_CORRUPT.
 * 2. A *walk* descends one tree, and gives each row to a visitor. For a damaged page it reports the
 *    range of keys, and goes on. It marks each page that it uses as *taken*, so that no row is
 *    found twice.
 * 3. A last search reads the *strays*: the pages that are neither free nor taken. A damaged leaf is
 *    not taken, so this search finds those of its rows that can still be read.
 */
#include "warm/lmdb/raw_reader.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "warm/lmdb/page_size.h"
#include "warm/lmdb/pages.h"

#include <assert.h>
#include <fcntl.h>
#include <stdlib.h>

#define ROW_BYTES_MAX (4 * (uint64_t)TIERS_VALUE_BYTES_MAX)
#define TREES_MAX     8

enum use { USE_NONE, USE_FREE, USE_TAKEN };

struct raw_reader_reader {
    struct warm_pages pages;
    struct raw_reader_failed_reads *failed_reads;
    bool trusts_free_list, has_conflict;
    /* The last page in use, according to the meta page. Walks are bounded by the file's length
     * instead. */
    uint64_t last_page;
    unsigned char *uses; /* An enum use for each page, in two bits */
    unsigned char *level_pages;
    unsigned char *row; /* A buffer for one row that lies on overflow pages */
    size_t row_capacity;
    struct {
        char name[16];
        struct layout_tree tree;
    } trees[TREES_MAX];
    size_t n_trees;
};

static const MDB_val none;

/* Returns the use of a page. The two meta pages, and pages beyond the file, count as taken. */
static enum use use_of(const struct raw_reader_reader *reader, uint64_t page)
{
    return page < 2 || page >= reader->pages.file_pages
               ? USE_TAKEN
               : (enum use)(reader->uses[page / 4] >> page % 4 * 2 & 3);
}

static void use_set(struct raw_reader_reader *reader, uint64_t first, uint64_t n, enum use use)
{
    assert(use == USE_FREE || use == USE_TAKEN);
    for (uint64_t page = first; page < number_min(first + n, reader->pages.file_pages); page++) {
        const unsigned shift = page % 4 * 2;
        reader->uses[page / 4] =
            (unsigned char)((reader->uses[page / 4] & ~(3u << shift)) | (unsigned)use << shift);
    }
}

/* Whether a tree may use the page, because it is neither free nor taken. Sets `has_conflict` if the
 * page is free, since the tree and the free list then disagree. */
static bool may_reach(struct raw_reader_reader *reader, uint64_t page)
{
    reader->has_conflict |= use_of(reader, page) == USE_FREE;
    return use_of(reader, page) == USE_NONE;
}

/* Reads one page. If that fails, fills the buffer with zeros, and records an I/O error in
 * `failed_reads`.
 */
static void load_page(struct raw_reader_reader *reader, uint64_t number, unsigned char *ret_bytes)
{
    const size_t n = reader->pages.meta.page_bytes;
    struct raw_reader_failed_reads *failed_reads = reader->failed_reads;
    int error = warm_pages_read(&reader->pages, ret_bytes, n, number * n);
    if (error == TIERS_IO) {
        /* Retry without read-ahead: the kernel may have read the page together with a bad
         * neighbour. */
        (void)posix_fadvise(reader->pages.fd, 0, 0, POSIX_FADV_RANDOM);
        error = warm_pages_read(&reader->pages, ret_bytes, n, number * n);
    }
    if (error != 0) {
        memset(ret_bytes, 0, n);
    }
    if (error != TIERS_IO) {
        return;
    }
    failed_reads->page_bytes = n;
    failed_reads->has_meta_page |= number < 2;
    if (array_reserve(&failed_reads->offsets, &failed_reads->capacity, failed_reads->n + 1)) {
        failed_reads->offsets[failed_reads->n++] = number * n;
    } else {
        failed_reads->is_incomplete = true;
    }
}

/* ---- Passing the rows of one page to the visitor ---- */

static uint64_t pages_for(const struct raw_reader_reader *reader, uint64_t row_bytes)
{
    return (LAYOUT_PAGE_HEADER_BYTES - 1 + row_bytes) / reader->pages.meta.page_bytes + 1;
}

/* Gives the visitor a row that lies on `n` overflow pages from `first` on, and marks its pages as
 * taken if the visitor accepts it. If the size or the first page is impossible, the visitor gets no
 * bytes. */
static int visit_overflow_row(struct raw_reader_reader *reader,
                              const struct raw_reader_visitor *visitor, const MDB_val *key,
                              size_t len, uint64_t first, uint64_t n)
{
    assert(n > 0);
    const size_t page_bytes = reader->pages.meta.page_bytes;
    if (n * page_bytes > ROW_BYTES_MAX || !may_reach(reader, first)) {
        return visitor->row(visitor->context, key, len, &(MDB_val){0});
    }
    if (!array_reserve(&reader->row, &reader->row_capacity, n * page_bytes)) {
        return TIERS_NO_MEMORY;
    }
    for (uint64_t i = 0; i < n; i++) {
        load_page(reader, first + i, reader->row + i * page_bytes);
    }
    MDB_val bytes =
        warm_val(reader->row + LAYOUT_PAGE_HEADER_BYTES, n * page_bytes - LAYOUT_PAGE_HEADER_BYTES);
    const int error = visitor->row(visitor->context, key, len, &bytes);
    if (error == 0) {
        use_set(reader, first, pages_for(reader, bytes.mv_size), USE_TAKEN);
    }
    return error;
}

static MDB_val rest_of_page(const struct raw_reader_reader *reader, const unsigned char *page,
                            const struct warm_node *node)
{
    return warm_val(node->data, (size_t)(page + reader->pages.meta.page_bytes - node->data));
}

/* Returns the number of nodes (LMDB's entries) according to the page's header, which may be
 * damaged. */
static size_t nodes_count(const struct raw_reader_reader *reader, const unsigned char *page)
{
    const size_t lower =
        number_min(layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2), reader->pages.meta.page_bytes);
    return lower > LAYOUT_PAGE_HEADER_BYTES ? (lower - LAYOUT_PAGE_HEADER_BYTES) / 2 : 0;
}

/* Gives each row of a leaf to the visitor. Marks the leaf as taken only if the visitor accepts a
 * row, because otherwise the leaf may belong to another tree. */
static int visit_leaf(struct raw_reader_reader *reader, const struct raw_reader_visitor *visitor,
                      uint64_t number, const unsigned char *page)
{
    const unsigned char *offsets = page + LAYOUT_PAGE_HEADER_BYTES;
    for (size_t i = 0; i < nodes_count(reader, page); i++) {
        struct warm_node node;
        /* Skip a node whose offset occurs earlier in the page: a damaged offset may show a row
         * twice. */
        size_t first = 0;
        while (memcmp(offsets + 2 * first, offsets + 2 * i, 2) != 0) {
            first++;
        }
        if (first < i || !warm_page_node_find(&reader->pages, page, i, false, &node)) {
            continue;
        }
        int error;
        if ((node.flags & LAYOUT_NODE_ELSEWHERE) != 0) {
            error = visit_overflow_row(reader, visitor, &node.key, node.data_len,
                                       layout_number_get(node.data, 0, 8),
                                       pages_for(reader, node.data_len));
        } else {
            MDB_val rest = rest_of_page(reader, page, &node);
            error = visitor->row(visitor->context, &node.key, node.data_len, &rest);
        }
        if (error == 0) {
            use_set(reader, number, 1, USE_TAKEN);
        } else if (error != TIERS_NOT_FOUND) {
            return error;
        }
    }
    return 0;
}

/* ---- Walking down a tree, and checking its pages ---- */

int raw_reader_ignore_span(void *, const MDB_val *, const MDB_val *)
{
    return 0;
}

struct walk {
    struct raw_reader_reader *reader;
    const struct raw_reader_visitor *visitor;
    /* The keys are integers, which do not sort bytewise. Their order is not checked. */
    bool has_integer_keys;
};

/* Whether the keys of a page ascend strictly, from `low` on and below `high`. The first node of a
 * branch has no key. */
static bool keys_ascend(const struct walk *walk, const unsigned char *page, size_t n, bool branch,
                        MDB_val low, const MDB_val *high)
{
    for (size_t i = branch; i < n && !walk->has_integer_keys; i++) {
        const MDB_val key = warm_page_node(&walk->reader->pages, page, i, branch).key;
        if (key.mv_size == 0 || warm_val_compare(&key, &low) < (i > (size_t)branch) ||
            (high->mv_size > 0 && warm_val_compare(&key, high) >= 0)) {
            return false;
        }
        low = key;
    }
    return true;
}

/* Whether the page is a well-formed branch or leaf with this number, and has its keys in order
 * within the bounds. */
static bool page_is_sound(const struct walk *walk, uint64_t number, const unsigned char *page,
                          const MDB_val *low, const MDB_val *high)
{
    const uint64_t flags = layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2);
    const bool branch = flags == LAYOUT_PAGE_BRANCH;
    size_t n = 0;
    return layout_number_get(page, 0, 8) == number && (branch || flags == LAYOUT_PAGE_LEAF) &&
           warm_page_check(&walk->reader->pages, number, page, branch, &n) == 0 &&
           keys_ascend(walk, page, n, branch, *low, high);
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by WARM_PAGES_DEPTH_MAX */
static int walk_page(const struct walk *walk, uint64_t number, unsigned level, const MDB_val *low,
                     const MDB_val *high)
{
    assert(level <= WARM_PAGES_DEPTH_MAX);
    struct raw_reader_reader *reader = walk->reader;
    const struct raw_reader_visitor *visitor = walk->visitor;
    if (level == WARM_PAGES_DEPTH_MAX || !may_reach(reader, number)) {
        return visitor->span(visitor->context, low, high);
    }
    unsigned char *page = reader->level_pages + (size_t)level * reader->pages.meta.page_bytes;
    load_page(reader, number, page);
    if (!page_is_sound(walk, number, page, low, high)) {
        return visitor->span(visitor->context, low, high);
    }
    if (layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_LEAF) {
        return visit_leaf(reader, visitor, number, page);
    }
    const size_t n = nodes_count(reader, page);
    use_set(reader, number, 1, USE_TAKEN);
    int error = 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        const struct warm_node node = warm_page_node(&reader->pages, page, i, true);
        const MDB_val end =
            i + 1 < n ? warm_page_node(&reader->pages, page, i + 1, true).key : *high;
        error = walk_page(walk, node.page, level + 1, i > 0 ? &node.key : low, &end);
    }
    return error;
}

static int walk_tree(struct raw_reader_reader *reader, uint64_t root, bool has_integer_keys,
                     const struct raw_reader_visitor *visitor)
{
    assert(visitor->row != NULL && visitor->span != NULL);
    const struct walk walk = {reader, visitor, has_integer_keys};
    if (root == LAYOUT_NO_PAGE) {
        return 0;
    }
    return walk_page(&walk, root, 0, &none, &none);
}

static const struct layout_tree *tree_find(const struct raw_reader_reader *reader, const char *name)
{
    for (size_t i = 0; i < reader->n_trees; i++) {
        if (strcmp(reader->trees[i].name, name) == 0) {
            return &reader->trees[i].tree;
        }
    }
    return NULL;
}

int raw_reader_walk(struct raw_reader_reader *reader, const char *tree,
                    const struct raw_reader_visitor *visitor)
{
    const struct layout_tree *found = tree_find(reader, tree);
    if (found == NULL) {
        return visitor->span(visitor->context, &none, &none);
    }
    return walk_tree(reader, found->root, false, visitor);
}

uint64_t raw_reader_row_count(const struct raw_reader_reader *reader, const char *tree)
{
    const struct layout_tree *found = tree_find(reader, tree);
    return found != NULL ? found->entries : 0;
}

/* ---- Searching the pages that no walk has reached (strays) ---- */

/* Corrects a single flipped bit in a page's header or node offsets, in memory. Header and offsets
 * can be checked against the nodes, so the function flips each bit in turn until the page is sound.
 * Walks do not call it: if the damage is in a node, a wrong correction could drop a row unnoticed.
 */
static void correct_flipped_bit(struct raw_reader_reader *reader, uint64_t number,
                                unsigned char *page)
{
    const struct walk walk = {.reader = reader};
    if (__builtin_popcountll(layout_number_get(page, 0, 8) ^ number) > 1 ||
        page_is_sound(&walk, number, page, &none, &none)) {
        return;
    }
    for (size_t bit = 0; bit / 8 < LAYOUT_PAGE_HEADER_BYTES + 2 * nodes_count(reader, page);
         bit++) {
        page[bit / 8] ^= 1u << bit % 8;
        if (page_is_sound(&walk, number, page, &none, &none)) {
            return;
        }
        page[bit / 8] ^= 1u << bit % 8;
    }
}

/* Gives the visitor the data of each node of a stray leaf, without keys. Does not follow references
 * to overflow pages, which are found as strays themselves. */
static int visit_stray_leaf(struct raw_reader_reader *reader,
                            const struct raw_reader_visitor *visitor, const unsigned char *page)
{
    for (size_t i = 0; i < nodes_count(reader, page); i++) {
        struct warm_node node;
        if (warm_page_node_find(&reader->pages, page, i, false, &node)) {
            MDB_val rest = rest_of_page(reader, page, &node);
            const int error = visitor->row(visitor->context, &none, 0, &rest);
            if (error != 0 && error != TIERS_NOT_FOUND) {
                return error;
            }
        }
    }
    return 0;
}

/* Gives the visitor the rows on all strays, in file order. With `needs_keys` it visits only leaves,
 * and passes their keys. Does nothing without the free list, since free pages hold outdated rows.
 */
static int visit_strays(struct raw_reader_reader *reader, const struct raw_reader_visitor *visitor,
                        bool needs_keys)
{
    const uint64_t end = number_min(reader->last_page + 1, reader->pages.file_pages);
    unsigned char *page = reader->level_pages;
    int error = 0;
    for (uint64_t number = 2; number < end && reader->trusts_free_list && error == 0; number++) {
        if (use_of(reader, number) != USE_NONE) {
            continue;
        }
        load_page(reader, number, page);
        correct_flipped_bit(reader, number, page);
        const uint64_t n = layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 4);
        if (layout_number_get(page, 0, 8) != number) {
            continue;
        }
        const uint64_t flags = layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2);
        if (flags == LAYOUT_PAGE_OVERFLOW && n > 0 && n <= end - number) {
            if (!needs_keys) {
                error = visit_overflow_row(reader, visitor, &none, 0, number, n);
            }
            if (error == TIERS_NOT_FOUND) {
                error = 0;
            }
            number += n - 1; /* Skip the rest of the value, whose bytes may look like pages */
        } else if (flags != LAYOUT_PAGE_OVERFLOW && !needs_keys) {
            error = visit_stray_leaf(reader, visitor, page);
        } else if (flags == LAYOUT_PAGE_LEAF) {
            error = visit_leaf(reader, visitor, number, page);
        }
    }
    return error;
}

int raw_reader_visit_strays(struct raw_reader_reader *reader,
                            const struct raw_reader_visitor *visitor)
{
    return visit_strays(reader, visitor, false);
}

int raw_reader_visit_stray_leaves(struct raw_reader_reader *reader,
                                  const struct raw_reader_visitor *visitor)
{
    return visit_strays(reader, visitor, true);
}

/* ---- Opening the file: reading the meta page, the free list and the roots ---- */

/* This callback and the next make raw_reader_open fail at a damaged page. They are separate because
 * DAMAGE_FOUND records the source line, which then tells which tree is damaged. */
static int on_damaged_free_list(void *, const MDB_val *, const MDB_val *)
{
    return DAMAGE_FOUND(TIERS_CORRUPT);
}

static int on_damaged_main_tree(void *, const MDB_val *, const MDB_val *)
{
    return DAMAGE_FOUND(TIERS_CORRUPT);
}

/* Marks the pages in one row of LMDB's free list as free. The row has a count, and then the page
 * numbers in descending order. */
static int mark_free_pages(void *context, const MDB_val *, size_t len, MDB_val *bytes)
{
    struct raw_reader_reader *reader = context;
    const uint64_t n =
        len >= 8 && len <= bytes->mv_size ? layout_number_get(bytes->mv_data, 0, 8) : len;
    uint64_t above = reader->last_page + 1;
    if (n >= len / 8) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    for (uint64_t i = 1; i <= n; i++) {
        const uint64_t page = layout_number_get(bytes->mv_data, 8 * i, 8);
        if (page < 2 || page >= above) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        use_set(reader, page, 1, USE_FREE);
        above = page;
    }
    return 0;
}

/* Remembers the name and the root of a tree, from a row of LMDB's main tree. */
static int note_tree(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct raw_reader_reader *reader = context;
    if (len != LAYOUT_TREE_BYTES || len > bytes->mv_size) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (reader->n_trees == TREES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (key->mv_size >= sizeof(reader->trees->name)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    memcpy(reader->trees[reader->n_trees].name, key->mv_data, key->mv_size);
    reader->trees[reader->n_trees++].tree = layout_tree_get(bytes->mv_data);
    return 0;
}

/* Chooses the newer (`age` 0) or the older (`age` 1) of LMDB's two meta pages. If one is damaged,
 * the other has the age 0. */
static int choose_meta_page(struct raw_reader_reader *reader, unsigned age)
{
    struct layout_meta metas[2];
    size_t n = 0;
    for (uint64_t i = 0; i < 2; i++) {
        load_page(reader, i, reader->level_pages);
        n += layout_meta_get(reader->level_pages, &metas[n]) &&
             metas[n].page_bytes == reader->pages.meta.page_bytes;
    }
    if (age >= n) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    reader->pages.meta = metas[age ^ (n == 2 && metas[1].transaction > metas[0].transaction)];
    reader->last_page = reader->pages.meta.last_page;
    return warm_pages_length_check(&reader->pages);
}

/* Allocates the buffers, and reads the meta page, the free list and the roots of the named trees.
 */
static int load_roots(struct raw_reader_reader *reader, unsigned age)
{
    const struct raw_reader_visitor free_list = {mark_free_pages, on_damaged_free_list, reader};
    const struct raw_reader_visitor trees = {note_tree, on_damaged_main_tree, reader};
    reader->level_pages = malloc(WARM_PAGES_DEPTH_MAX * (size_t)reader->pages.meta.page_bytes);
    if (reader->level_pages == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = choose_meta_page(reader, age);
    if (error != 0) {
        return error;
    }
    reader->uses = calloc(reader->pages.file_pages / 4 + 1, 1);
    if (reader->uses == NULL) {
        return TIERS_NO_MEMORY;
    }
    if (reader->trusts_free_list) {
        error = walk_tree(reader, reader->pages.meta.free.root, true, &free_list);
        if (error != 0) {
            return error;
        }
    }
    return walk_tree(reader, reader->pages.meta.main.root, false, &trees);
}

int raw_reader_open(int fd, unsigned age, bool trusts_free_list,
                    struct raw_reader_failed_reads *failed_reads,
                    struct raw_reader_reader **ret_remains)
{
    assert(age <= 1);
    struct raw_reader_reader *reader = calloc(1, sizeof(*reader));
    if (reader == NULL) {
        return TIERS_NO_MEMORY;
    }
    reader->pages = (struct warm_pages){.fd = fd, .meta.page_bytes = warm_page_size_find(fd)};
    reader->failed_reads = failed_reads;
    reader->trusts_free_list = trusts_free_list;
    const int error = load_roots(reader, age);
    if (error) {
        raw_reader_close(reader);
        return error;
    }
    *ret_remains = reader;
    return 0;
}

void raw_reader_close(struct raw_reader_reader *reader)
{
    if (reader != NULL) {
        free(reader->uses);
        free(reader->level_pages);
        free(reader->row);
        free(reader);
    }
}

uint64_t raw_reader_transaction(const struct raw_reader_reader *reader)
{
    return reader->pages.meta.transaction;
}

bool raw_reader_has_conflict(const struct raw_reader_reader *reader)
{
    return reader->has_conflict;
}
