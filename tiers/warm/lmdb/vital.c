/* Saves copies of the pages that all keys depend on in the file "vital", and restores them. See
 * warm/lmdb/vital.h.
 *
 * Saving, after each commit:
 * 1. Read the file's list of *slots*, each of which holds one page. Start with an empty list if it
 *    is damaged or outdated.
 * 2. Walk the trees, and collect the pages that need a copy.
 * 3. Write each new page into a free slot, zero the unused slots, write the list, and sync. A
 *    failure removes the file.
 *
 * LMDB changes no page that two consecutive transactions use. So a page keeps its slot from one
 * commit to the next, and later damage in the index never reaches its copy.
 *
 * Restoring, while the index is closed:
 * 1. Check that the file belongs to the index's last commit. If not, do nothing.
 * 2. Overwrite each page that differs from its intact copy, and sync.
 */
#include "warm/lmdb/vital.h"

#include "base/file.h"
#include "base/number.h"
#include "tiers/reindex.h"
#include "warm/duplicates.h"
#include "warm/lmdb/lmdb_version.h"
#include "warm/lmdb/pages.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define MAGIC      UINT64_C(0x014c415449564b54) /* "TKVITAL", version 1 */
#define LIST_BYTES 32768
#define SLOTS_MAX  1020

struct slot {
    /* Number of the index page whose copy is in this slot of the file, or LAYOUT_NO_PAGE if the
     * slot is free. */
    uint64_t page;
    uint64_t slack_from, slack_to;
    uint64_t check;
};

struct list {
    uint64_t magic, page_bytes, transaction, n;
    struct slot slots[SLOTS_MAX];
};

struct vital {
    int fd;
    struct warm_pages pages; /* Reads the pages of the index */
    struct list list;
    struct slot wanted[SLOTS_MAX];
    size_t n_wanted;
    uint64_t root; /* Root page of the tree that is being walked */
    unsigned char row[LIST_BYTES], page[LAYOUT_PAGE_MAX];
};

/* A range of a tree whose pages are copied: the keys from `from` up to, but without, `to`. An empty
 * bound means no limit. */
struct part {
    const char *tree; /* The tree's name. NULL: the tree of free pages */
    struct {
        size_t len;
        unsigned char bytes[WARM_LONG_NODE_BYTES + 1];
    } from, to;
};

static const struct part parts[] = {
    {.tree = WARM_META_TREE, .to = {1, {0xFF}}},
    {.tree = WARM_SEGMENTS_TREE},
    {.tree = WARM_SYSTEM_TREE},
    {WARM_BLOCKS_TREE, {1, {WARM_DUPLICATE_RUN}}, {1, {0xFF}}},
    /* Second copies of blocks whose keys exceed LMDB's limit. The range has their rows in the root
     * of the trie (warm/long_keys.h); tree_want follows the links from there. */
    {WARM_BLOCKS_TREE, {9, {0xFF, [8] = WARM_DUPLICATE_RUN}}, {8, {0xFF, [7] = 1}}},
    {.tree = WARM_VALUES_TREE, .from = {1, {WARM_DUPLICATE_VALUE >> 56}}},
    {.tree = NULL}};

static const MDB_val seed = {0};

static int named_open(const char *directory, const char *name, int flags)
{
    return file_open(AT_FDCWD, file_path_of("%s/%s", directory, name).text, flags, WARM_FILE_MODE);
}

/* ---- Reading the file's list of slots, the page copies, and the index's pages ---- */

static size_t numbers_in(const struct list *list)
{
    return offsetof(struct list, slots) / 8 + list->n * sizeof(struct slot) / 8;
}

static bool list_read(struct vital *vital)
{
    struct list *list = &vital->list;
    if (file_read(vital->fd, vital->row, LIST_BYTES, 0) != LIST_BYTES) {
        return false;
    }
    list->n = number_min(layout_number_get(vital->row, offsetof(struct list, n), 8), SLOTS_MAX);
    const MDB_val row = warm_val(vital->row, 8 * (numbers_in(list) + 1));
    return warm_numbers_decode(&seed, &row, (uint64_t *)list, numbers_in(list)) == 0 &&
           list->magic == MAGIC && list->n <= SLOTS_MAX && list->page_bytes >= LAYOUT_PAGE_MIN &&
           list->page_bytes <= LAYOUT_PAGE_MAX;
}

/* Returns the index of the slot that holds `page`, or list->n if no slot does. */
static size_t slot_of(const struct list *list, uint64_t page)
{
    size_t i = 0;
    while (i < list->n && list->slots[i].page != page) {
        i++;
    }
    return i;
}

static bool slot_read(struct vital *vital, size_t i, unsigned char *ret_bytes)
{
    const size_t n = vital->list.page_bytes;
    return i < vital->list.n &&
           file_read(vital->fd, ret_bytes, n, LIST_BYTES + i * n) == (ssize_t)n &&
           XXH3_64bits(ret_bytes, n) == vital->list.slots[i].check;
}

/* Reads a page of the index, and zeroes its unused bytes in the buffer. */
static bool index_read(struct vital *vital, struct slot slot, unsigned char *ret_bytes)
{
    const size_t n = vital->list.page_bytes;
    if (slot.slack_from > slot.slack_to || slot.slack_to > n ||
        warm_pages_read(&vital->pages, ret_bytes, n, slot.page * n) != 0) {
        return false;
    }
    memset(ret_bytes + slot.slack_from, 0, slot.slack_to - slot.slack_from);
    return true;
}

/* Whether the page in the index matches the checksum of its copy in slot `i`. */
static bool index_matches(struct vital *vital, size_t i)
{
    const struct list *list = &vital->list;
    return i < list->n && index_read(vital, list->slots[i], vital->page) &&
           XXH3_64bits(vital->page, list->page_bytes) == list->slots[i].check;
}

static bool meta_read(struct vital *vital, uint64_t page, struct layout_meta *ret_meta)
{
    return index_read(vital, (struct slot){.page = page}, vital->page) &&
           layout_meta_get(vital->page, ret_meta);
}

/* ---- Finding the pages of the index that need a copy ---- */

/* Adds a page to those that need a copy. Returns false if the page does not exist, or if all slots
 * are taken. */
static bool page_want(struct vital *vital, uint64_t page, uint64_t slack_from, uint64_t slack_to)
{
    if (page > vital->pages.meta.last_page || vital->n_wanted == SLOTS_MAX) {
        return false;
    }
    size_t i = 0;
    while (i < vital->n_wanted && vital->wanted[i].page != page) {
        i++;
    }
    vital->wanted[i] = (struct slot){page, slack_from, slack_to, 0};
    vital->n_wanted += i == vital->n_wanted;
    return true;
}

/* Reads a branch or leaf, from its copy if possible, and adds it to the wanted pages. Returns its
 * number of nodes, or 0 if it is damaged or gets no slot. */
static size_t page_enter(struct vital *vital, uint64_t number, unsigned char *ret_page)
{
    size_t n = 0;
    if (number == LAYOUT_NO_PAGE || (!slot_read(vital, slot_of(&vital->list, number), ret_page) &&
                                     !index_read(vital, (struct slot){.page = number}, ret_page))) {
        return 0;
    }
    const bool is_branch =
        layout_number_get(ret_page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_BRANCH;
    if (warm_page_check(&vital->pages, number, ret_page, is_branch, &n) != 0) {
        return 0;
    }
    if (!page_want(vital, number, layout_number_get(ret_page, LAYOUT_PAGE_LOWER_AT, 2),
                   layout_number_get(ret_page, LAYOUT_PAGE_UPPER_AT, 2))) {
        return 0;
    }
    return n;
}

static void overflow_want(struct vital *vital, const struct warm_node *node)
{
    const uint64_t n = vital->list.page_bytes,
                   end = LAYOUT_PAGE_HEADER_BYTES + (uint64_t)node->data_len;
    uint64_t page = layout_number_get(node->data, 0, 8);
    for (uint64_t at = 0; at < end && page_want(vital, page, number_min(end - at, n), n); at += n) {
        page++;
    }
}

/* Collects the pages of `part` below the page `number`. Goes from the last key down. So if
 * the slots run out, the keys that describe the cluster are copied, and those of leases are not.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by WARM_PAGES_DEPTH_MAX */
static void tree_want(struct vital *vital, const struct part *part, uint64_t number, unsigned level)
{
    const MDB_val from = warm_val(part->from.bytes, part->from.len),
                  to = warm_val(part->to.bytes, part->to.len);
    if (level >= WARM_PAGES_DEPTH_MAX) {
        return;
    }
    unsigned char *page = malloc(vital->list.page_bytes);
    if (page == NULL) {
        return;
    }
    for (size_t i = page_enter(vital, number, page); i-- > 0;) {
        const bool is_branch =
            layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_BRANCH;
        const struct warm_node node = warm_page_node(&vital->pages, page, i, is_branch);
        const MDB_val key = warm_val(node.key.mv_data, is_branch && i == 0 ? 0 : node.key.mv_size);
        const bool is_below_end = to.mv_size == 0 || warm_val_compare(&key, &to) < 0;
        if (is_branch && is_below_end) {
            tree_want(vital, part, node.page, level + 1);
        }
        if (warm_val_compare(&key, &from) < 0) {
            break;
        }
        if (is_below_end && node.flags == LAYOUT_NODE_ELSEWHERE) {
            overflow_want(vital, &node);
        } else if (is_below_end && !is_branch && warm_long_is_row(&from) &&
                   warm_long_is_link(key.mv_size) && node.data_len == WARM_NUMBER_ROW_BYTES) {
            struct part below = {.from.len = WARM_LONG_NODE_BYTES + 1,
                                 .to.len = WARM_LONG_NODE_BYTES};
            warm_segment_key(layout_number_get(node.data, 0, 8), below.from.bytes);
            warm_segment_key(layout_number_get(node.data, 0, 8) + 1, below.to.bytes);
            tree_want(vital, &below, vital->root, level + 1);
        }
    }
    free(page);
}

/* Collects all pages that need a copy: the meta pages, the main tree, and then each range of
 * `parts`. */
static void pages_want(struct vital *vital)
{
    const struct layout_meta *meta = &vital->pages.meta;
    (void)page_want(vital, 0, 0, 0);
    (void)page_want(vital, 1, 0, 0);
    const size_t n = page_enter(vital, meta->main.root, vital->page);
    for (const struct part *part = parts; part < parts + sizeof(parts) / sizeof(*parts); part++) {
        vital->root = part->tree == NULL ? meta->free.root : LAYOUT_NO_PAGE;
        for (size_t i = 0; i < n && part->tree != NULL; i++) {
            const struct warm_node node = warm_page_node(&vital->pages, vital->page, i, false);
            const MDB_val name = warm_val(part->tree, strlen(part->tree));
            if (node.flags == LAYOUT_NODE_TREE && node.data_len == LAYOUT_TREE_BYTES &&
                warm_val_compare(&node.key, &name) == 0) {
                vital->root = layout_tree_get(node.data).root;
            }
        }
        tree_want(vital, part, vital->root, 0);
    }
}

/* ---- Writing the copies to the file "vital" ---- */

/* Loads the file's list, and reads the current meta page. Keeps the list only if it belongs to this
 * transaction or the previous one, and its meta page is still in the index. Otherwise empties the
 * file. */
static bool list_begin(struct vital *vital, const struct warm *warm)
{
    struct list *list = &vital->list;
    const uint64_t transaction = warm->runs->transaction;
    if (!list_read(vital) || transaction - list->transaction > 1 ||
        !index_matches(vital, slot_of(list, list->transaction % 2))) {
        *list = (struct list){.magic = MAGIC, .page_bytes = warm->page_bytes};
        if (file_truncate(vital->fd, 0) != 0) {
            return false;
        }
    }
    const size_t replaced = slot_of(list, transaction % 2);
    if (list->transaction != transaction && replaced < list->n) {
        /* The commit has overwritten this meta page. Give its slot an impossible page number, so
         * that the slot is reused or zeroed. */
        list->slots[replaced].page = LAYOUT_NO_PAGE - 1;
    }
    list->transaction = transaction;
    return meta_read(vital, transaction % 2, &vital->pages.meta);
}

static bool slot_write(struct vital *vital, size_t i, struct slot slot)
{
    assert(i <= vital->list.n && i < SLOTS_MAX);
    struct list *list = &vital->list;
    slot.check = XXH3_64bits(vital->page, list->page_bytes);
    list->slots[i] = slot;
    list->n += i == list->n;
    return file_write(vital->fd, vital->page, list->page_bytes,
                      LIST_BYTES + i * list->page_bytes) == 0;
}

/* Writes the wanted pages that have no copy yet, and then the list. Zeroes each slot that is no
 * longer used, because its page may hold a purged key. */
static bool slots_write(struct vital *vital, bool checks)
{
    assert(vital->n_wanted <= SLOTS_MAX);
    struct list *list = &vital->list;
    bool is_taken[SLOTS_MAX + 1] = {0}, is_there[SLOTS_MAX] = {0}, is_written = true;
    for (size_t k = 0; k < vital->n_wanted; k++) {
        const size_t i = slot_of(list, vital->wanted[k].page);
        is_there[k] = i < list->n && (!checks || slot_read(vital, i, vital->page));
        is_taken[i] = is_there[k];
    }
    size_t i = 0;
    for (size_t k = 0; k < vital->n_wanted && is_written; k++) {
        if (!is_there[k] && index_read(vital, vital->wanted[k], vital->page)) {
            while (is_taken[i]) {
                i++;
            }
            is_written = slot_write(vital, i++, vital->wanted[k]);
        }
    }
    memset(vital->page, 0, list->page_bytes);
    for (; i < list->n && is_written; i++) {
        is_written = is_taken[i] || list->slots[i].page == LAYOUT_NO_PAGE ||
                     slot_write(vital, i, (struct slot){.page = LAYOUT_NO_PAGE});
    }
    warm_numbers_encode(&seed, (const uint64_t *)list, numbers_in(list), vital->row);
    return is_written && file_write(vital->fd, vital->row, 8 * (numbers_in(list) + 1), 0) == 0;
}

static bool vital_write(struct warm *warm, bool checks)
{
    struct vital *vital = malloc(sizeof(*vital));
    bool is_saved = false;
    if (vital != NULL &&
        (vital->fd = named_open(warm->directory, WARM_VITAL_FILE, O_RDWR | O_CREAT)) >= 0) {
        vital->pages =
            (struct warm_pages){.fd = warm->fd, .meta.page_bytes = (uint32_t)warm->page_bytes};
        vital->n_wanted = 0;
        if (checks) {
            (void)posix_fadvise(vital->fd, 0, 0, POSIX_FADV_DONTNEED);
        }
        if (list_begin(vital, warm)) {
            pages_want(vital);
            is_saved = slots_write(vital, checks) && file_sync_data(vital->fd) == 0;
        }
        (void)close(vital->fd);
    }
    free(vital);
    return is_saved;
}

/* Updates the file "vital", or removes it if the node has peers or the update fails. Until
 * warm_overwrite_allow tells whether the node has peers, an existing file is kept up to date. */
void warm_vital_save(struct warm *warm, bool checks)
{
    if (!warm_is_alone(warm) && (checks || !warm->has_vital)) {
        return;
    }
    warm->has_vital = !warm->has_peers && vital_write(warm, checks);
    if (!warm->has_vital) {
        (void)file_unlink(AT_FDCWD, file_path_of("%s/" WARM_VITAL_FILE, warm->directory).text);
    }
}

bool warm_vital_exists(const char *directory)
{
    const int fd = named_open(directory, WARM_VITAL_FILE, O_RDONLY);
    return fd >= 0 && close(fd) == 0;
}

/* ---- Restoring damaged pages of the index from their copies ---- */

/* Whether the copies belong to this index. If any of its meta pages is readable, one must match its
 * copy, and none may be from the commit after the copies. */
static bool vital_fits(struct vital *vital)
{
    bool has_any = false, is_known = false;
    for (uint64_t page = 0; page < 2; page++) {
        struct layout_meta meta;
        if (meta_read(vital, page, &meta)) {
            if (meta.transaction == vital->list.transaction + 1) {
                return false;
            }
            has_any = true;
            is_known |= index_matches(vital, slot_of(&vital->list, page));
        }
    }
    return is_known || !has_any;
}

static int pages_restore(struct vital *vital, size_t *n_pages)
{
    const struct list *list = &vital->list;
    for (size_t i = 0; i < list->n; i++) {
        const uint64_t page = list->slots[i].page, n = list->page_bytes;
        if (page != LAYOUT_NO_PAGE && !index_matches(vital, i) &&
            slot_read(vital, i, vital->page)) {
            if (file_write(vital->pages.fd, vital->page, n, page * n) != 0) {
                return warm_error(errno);
            }
            ++*n_pages;
        }
    }
    if (*n_pages > 0 && file_sync_data(vital->pages.fd) != 0) {
        return warm_error(errno);
    }
    return 0;
}

int tiers_vital_restore(const char *warm_dir, size_t *ret_n_pages)
{
    *ret_n_pages = 0;
    int error = tiers_lmdb_version_check(NULL, 0);
    if (error != 0) {
        return error;
    }
    struct vital *vital = calloc(1, sizeof(*vital));
    int lock_fd = -1;
    if (vital == NULL) {
        return TIERS_NO_MEMORY;
    }
    vital->fd = named_open(warm_dir, WARM_VITAL_FILE, O_RDONLY);
    if (vital->fd < 0) {
        goto done;
    }
    error = warm_directory_lock(warm_dir, &lock_fd, NULL, 0);
    if (error || !list_read(vital)) {
        goto done;
    }
    vital->pages.fd = named_open(warm_dir, "data.mdb", O_RDWR);
    if (vital->pages.fd < 0) {
        goto done;
    }
    vital->pages.meta.page_bytes = (uint32_t)vital->list.page_bytes;
    error = warm_lmdb_version_check_file(vital->pages.fd, "data.mdb", NULL, 0);
    if (error == 0 && vital_fits(vital)) {
        error = pages_restore(vital, ret_n_pages);
    }
    (void)close(vital->pages.fd);
done:
    if (vital->fd >= 0) {
        (void)close(vital->fd);
    }
    if (lock_fd >= 0) {
        (void)close(lock_fd);
    }
    free(vital);
    return error;
}
