/* Verifies all trees of LMDB's file in small steps, while the index is in use. See warm/lmdb/scrub.h.
 *
 * Every transaction may move any page. So between two steps the scrubber keeps only the current
 * tree, the last checked key and a running sum. One step does this:
 *
 * 1. Read the meta pages, and find the roots of all trees.
 * 2. Descend to the leaf of the last checked key. The pages on the way stay in memory, because
 *    their keys bound the keys of their children.
 * 3. Check the following rows, leaf by leaf and tree by tree, until the step has read enough.
 * 4. After the last tree, compare the running sum with the stored sum.
 *
 * A damaged value is reported through a callback, and the step goes on. A damaged block or item
 * fails the step with TIERS_CORRUPT, unless warm_scrub_tolerate was called. A damaged branch or
 * leaf page always fails it.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/lmdb/scrub.h"

#include "base/damage_site.h"
#include "base/file.h"
#include "record/record.h"
#include "warm/block/item.h"
#include "warm/duplicates.h"
#include "warm/find.h"
#include "warm/hidden_keys.h"
#include "warm/lmdb/pages.h"
#include "warm/lmdb/slack.h"
#include "warm/lmdb/vital.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* For the size of a step, decompressing this many bytes counts as reading one byte. */
#define DECODED_PER_READ 8

/* The trees, in the order in which a pass checks them. */
enum { FREE, META, SEGMENTS, SYSTEM, USER, VALUES, BLOCKS, N_TREES };

struct level {
    unsigned char *page;
    size_t n;  /* Number of nodes in the page */
    size_t at; /* In a branch: index of the child that was entered */
};

struct warm_scrub {
    struct warm *warm;
    bool wipes;
    struct warm_pages pages;
    char path[WARM_PATH_BYTES];
    char error_text[WARM_PATH_BYTES + 256];
    unsigned char *memory; /* The page buffers of all levels */
    struct level levels[WARM_PAGES_DEPTH_MAX];
    unsigned depth;       /* Depth of the current tree */
    unsigned char *value; /* Buffer for data from overflow pages */
    size_t value_size;
    struct warm_decoder decoder;
    uint64_t decoded_bytes; /* Bytes that decompression has added to those read in this step */
    struct warm_scrub_piece piece;
    warm_scrub_damaged damaged; /* Called for each damaged value. May be NULL */
    void *context;
    /* `tolerates`: damaged blocks and items do not fail a step. `has_tolerated`: such damage was
     * met, so the running sum is no longer compared with the stored sum. */
    bool tolerates, has_tolerated;
    bool lacks_rows; /* Rows of the tree "values" may be damaged or missing */
    uint64_t n_items_damaged;
    unsigned char run; /* Run id of the block that is being checked */
    struct warm_hidden_keys hidden_keys;

    unsigned tree;                                   /* The current tree */
    unsigned char last_checked[TIERS_KEY_BYTES_MAX]; /* The last key that was checked */
    size_t last_checked_len;                         /* 0: no key of this tree was checked yet */
    /* The running sum: a checksum over the rows checked so far, corrected at each commit. At the
     * end of a check that has met no damage, it must equal the sum that the index stores. */
    uint64_t sum;
};

/* ---- Creating and freeing a scrubber ---- */

int warm_uncached_open(const char *path, void *page, size_t page_bytes)
{
    int fd = file_open(AT_FDCWD, path, O_RDONLY | O_DIRECT, 0);
    if (fd == -1 && errno != EINVAL) {
        return -1;
    }
    if (fd != -1 && file_read(fd, page, page_bytes, 0) < 0 && errno == EINVAL) {
        file_release(&fd);
    }
    if (fd != -1) {
        return fd;
    }
    return file_open(AT_FDCWD, path, O_RDONLY, 0);
}

/* Allocates a scrubber, and opens a descriptor of its own for LMDB's file. With `wipes`, it is a
 * *wiper*: it zeroes the unused bytes of pages, and checks no values. */
static int scrub_open(struct warm *warm, bool wipes, struct warm_scrub **ret_scrub)
{
    struct warm_scrub *scrub = calloc(1, sizeof(*scrub));
    if (scrub == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = TIERS_NO_MEMORY;
    size_t page_bytes = warm->page_bytes;
    scrub->memory = aligned_alloc(LAYOUT_PAGE_MAX, WARM_PAGES_DEPTH_MAX * page_bytes);
    if (scrub->memory == NULL) {
        goto failed;
    }
    for (size_t i = 0; i < WARM_PAGES_DEPTH_MAX; i++) {
        scrub->levels[i].page = scrub->memory + i * page_bytes;
    }
    snprintf(scrub->path, sizeof(scrub->path), "%s/data.mdb", warm->directory);
    scrub->pages = (struct warm_pages){.name = scrub->path,
                                       .meta.page_bytes = (uint32_t)page_bytes,
                                       .error_text = scrub->error_text,
                                       .error_text_size = sizeof(scrub->error_text),
                                       .text_names_check = true};
    if (wipes) {
        scrub->pages.fd = file_open(AT_FDCWD, scrub->path, O_RDWR, 0);
    } else {
        scrub->pages.fd = warm_uncached_open(scrub->path, scrub->memory, page_bytes);
    }
    if (scrub->pages.fd == -1) {
        error = warm_error(errno);
        goto failed;
    }
    scrub->warm = scrub->hidden_keys.warm = warm;
    scrub->wipes = wipes;
    scrub->lacks_rows = warm_is_inexact(warm);
    *ret_scrub = scrub;
    return 0;
failed:
    free(scrub->memory);
    free(scrub);
    return error;
}

int warm_scrub_open(struct warm *warm, struct warm_scrub **ret_scrub)
{
    assert(warm->scrub == NULL);
    const int error = scrub_open(warm, false, ret_scrub);
    warm->scrub = error ? NULL : *ret_scrub;
    return error;
}

int warm_scrub_open_wiper(struct warm *warm, struct warm_scrub **ret_scrub)
{
    return scrub_open(warm, true, ret_scrub);
}

void warm_scrub_close(struct warm_scrub *scrub)
{
    if (scrub != NULL) {
        assert(scrub->wipes || scrub->warm->scrub == scrub);
        scrub->warm->scrub = scrub->wipes ? scrub->warm->scrub : NULL;
        (void)close(scrub->pages.fd);
        warm_decoder_free(&scrub->decoder);
        free(scrub->value);
        free(scrub->memory);
        free(scrub);
    }
}

const char *warm_scrub_error_text(const struct warm_scrub *scrub)
{
    return scrub->error_text;
}

/* ---- Comparing keys, and checking their order within a page ---- */

static int tree_keys_compare(unsigned tree, const MDB_val *a, const MDB_val *b)
{
    if (tree == FREE) {
        uint64_t left = layout_number_get(a->mv_data, 0, 8);
        uint64_t right = layout_number_get(b->mv_data, 0, 8);
        return (left > right) - (left < right);
    }
    return warm_val_compare(a, b);
}

static MDB_val last_checked_get(const struct warm_scrub *scrub)
{
    return (MDB_val){.mv_data = (void *)(uintptr_t)scrub->last_checked,
                     .mv_size = scrub->last_checked_len};
}

static bool is_passed(const struct warm_scrub *scrub, unsigned tree, const void *key,
                      size_t key_len)
{
    MDB_val last_checked = last_checked_get(scrub);
    MDB_val this = {.mv_data = (void *)(uintptr_t)key, .mv_size = key_len};
    return tree < scrub->tree || (tree == scrub->tree && last_checked.mv_size > 0 &&
                                  tree_keys_compare(tree, &this, &last_checked) <= 0);
}

/* Whether the current pass has already checked the row `key` of `tree`. A key above LMDB's length
 * limit is stored in several rows (warm/long_keys.h); the row with its data decides. */
bool warm_scrub_passed(const struct warm_scrub *scrub, const struct warm_view *view,
                       enum warm_tree tree, const MDB_val *key)
{
    static const unsigned trees[WARM_TREES] = {USER, SYSTEM, BLOCKS, VALUES};
    if (!warm_key_is_long(key->mv_size)) {
        return is_passed(scrub, trees[tree], key->mv_data, key->mv_size);
    }
    const struct warm_long_keys keys = warm_table_long_keys(view, tree);
    struct warm_long_row row;
    return warm_long_row_last(&keys, key, &row) == 0 &&
           is_passed(scrub, tree == WARM_TREE_BLOCKS ? BLOCKS : META, row.bytes, row.len);
}

void warm_scrub_adjust(struct warm_scrub *scrub, uint64_t sum)
{
    assert(!scrub->wipes);
    scrub->sum += sum;
}

/* Gets a bound for the keys of the page at `level` from its ancestors. The lower bound is
 * inclusive, and the upper bound exclusive. Returns false if there is no such bound. */
static bool bound_get(const struct warm_scrub *scrub, unsigned level, bool upper, MDB_val *ret_key)
{
    while (level-- > 0) {
        const struct level *parent = &scrub->levels[level];
        size_t i = parent->at + (upper ? 1 : 0);
        if (i > 0 && i < parent->n) {
            *ret_key = warm_page_node(&scrub->pages, parent->page, i, true).key;
            return true;
        }
    }
    return false;
}

/* Checks the order and the bounds of a page's keys. The first key of a branch has no meaning. */
static int keys_check(struct warm_scrub *scrub, unsigned level, uint64_t number, bool branch)
{
    const struct level *at = &scrub->levels[level];
    MDB_val last;
    MDB_val end;
    bool has_last = bound_get(scrub, level, false, &last);
    bool has_end = bound_get(scrub, level, true, &end);
    for (size_t i = branch ? 1 : 0; i < at->n; i++) {
        MDB_val key = warm_page_node(&scrub->pages, at->page, i, branch).key;
        bool may_equal = i == (branch ? 1 : 0); /* The first key may equal the lower bound */
        if (key.mv_size == 0 || (scrub->tree == FREE && key.mv_size != 8)) {
            return warm_pages_damaged(&scrub->pages, number, "has a key of impossible length");
        }
        int order = has_last ? tree_keys_compare(scrub->tree, &key, &last) : 1;
        if (order < 0 || (order == 0 && !may_equal) ||
            (has_end && tree_keys_compare(scrub->tree, &key, &end) >= 0)) {
            return warm_pages_damaged(&scrub->pages, number, "has keys out of order");
        }
        last = key;
        has_last = true;
    }
    return 0;
}

/* ---- Checking the data of each row ---- */

/* Checks a list of free pages: their number, then the page numbers in descending order. */
static int scrubbed_free_list_check(struct warm_scrub *scrub, uint64_t number, const MDB_val *data)
{
    const unsigned char *bytes = data->mv_data;
    uint64_t n = data->mv_size >= 8 ? layout_number_get(bytes, 0, 8) : 0;
    bool possible = data->mv_size >= 8 && n <= data->mv_size / 8 - 1;
    uint64_t below = scrub->pages.meta.last_page + 1;
    for (uint64_t i = 1; possible && i <= n; i++) {
        uint64_t page = layout_number_get(bytes, 8 * i, 8);
        possible = page >= 2 && page < below;
        below = page;
    }
    if (!possible) {
        return warm_pages_damaged(&scrub->pages, number, "has an impossible list of free pages");
    }
    return 0;
}

void warm_scrub_observe(struct warm_scrub *scrub, warm_scrub_damaged damaged, void *context)
{
    scrub->damaged = damaged;
    scrub->context = scrub->hidden_keys.context = context;
}

void warm_scrub_tolerate(struct warm_scrub *scrub, warm_scrub_hidden hidden)
{
    scrub->tolerates = true;
    scrub->hidden_keys.report = hidden;
}

/* Returns 0 in place of `error` if this damage to a block or an item is tolerated, and records it.
 * That is safe because every reader of the block or item detects the damage itself. The error text
 * is already written. */
static int tolerate_if_allowed(struct warm_scrub *scrub, int error)
{
    if (!scrub->tolerates || scrub->tree < VALUES || error != TIERS_CORRUPT) {
        return error;
    }
    scrub->lacks_rows |= scrub->tree == VALUES;
    scrub->has_tolerated = scrub->piece.index_damaged = true;
    return 0;
}

/* Whether a newer run has replaced the item that is being checked, as after a repair. */
static bool is_garbage(const struct warm_scrub *scrub, enum tiers_space space, const MDB_val *key)
{
    struct warm_read *read = NULL;
    struct warm_name name;
    struct warm_entry entry;
    if (scrub->tree == VALUES || warm_snapshot_open(scrub->warm, &read) != 0) {
        return false;
    }
    warm_name_set(&name, space, key->mv_data, key->mv_size);
    const bool is_hidden = warm_find_entry(warm_read_view(read), &name, &entry) == 0 &&
                           !entry.is_row && (scrub->tree != BLOCKS || name.bytes[0] != scrub->run);
    warm_read_close(read);
    return is_hidden;
}

/* Adds an item's digest to *sum, and checks an inline value against it. `item` is NULL if it has
 * failed its checksum. A damaged value is counted and reported, but is no error. */
static int item_check(struct warm_scrub *scrub, uint64_t number, enum tiers_space space,
                      const MDB_val *key, const struct warm_item *item, uint64_t *sum)
{
    /* Also check that an item in WARM_SPACE_KEPT has `until` set, as every kept version does. In a
     * row of the tree "values", no checksum covers the byte that gives the key space. */
    if (item == NULL || (space == WARM_SPACE_KEPT && item->until == 0)) {
        scrub->n_items_damaged++;
        return tolerate_if_allowed(
            scrub, warm_pages_damaged(&scrub->pages, number, "has an item that fails its check"));
    }
    *sum += item->digest;
    if (item->cold || scrub->wipes || space == WARM_SPACE_KEPT) {
        /* The value of a kept version is not checked, because it could not be repaired. */
        return 0;
    }
    const void *value = NULL;
    int error = warm_decode(&scrub->decoder, &scrub->warm->dictionaries, item, &value);
    if (error == TIERS_NO_MEMORY) {
        return error;
    }
    scrub->decoded_bytes += item->value_len - warm_stored_len(item);
    if (error == 0 && record_digest_fits(item->digest, space, key->mv_data, key->mv_size, value,
                                         item->value_len, &item->meta, &item->claims)) {
        return 0;
    }
    scrub->piece.values_damaged++;
    if (is_garbage(scrub, space, key)) {
        scrub->piece.values_hidden++;
        return 0;
    }
    if (scrub->piece.values_damaged - scrub->piece.values_hidden == 1) {
        scrub->piece.damaged_revision = item->meta.mod_revision;
    }
    if (scrub->damaged != NULL) {
        scrub->damaged(scrub->context, space, key->mv_data, key->mv_size, item);
    }
    return 0;
}

/* Like item_check, for an item that has a row of its own in an earlier format. */
static int row_check(struct warm_scrub *scrub, uint64_t number, enum tiers_space space,
                     const MDB_val *key, const MDB_val *data, uint64_t *sum)
{
    struct warm_item item;
    const bool is_sound = warm_item_decode(key, data, &item) == 0;
    return item_check(scrub, number, space, key, is_sound ? &item : NULL, sum);
}

/* Checks the item of an entry. Discards its digest, because the running sum counts the block's
 * checksum, or the key of the row in "values", instead. */
static int entry_check(struct warm_scrub *scrub, uint64_t number, const struct warm_entry *entry)
{
    const MDB_val key = warm_key_plain(&entry->key);
    uint64_t digest = 0;
    const uint64_t n_before = scrub->n_items_damaged;
    int error = 0;
    if (!entry->is_elsewhere && entry->item.mv_size > 0) {
        struct warm_item item;
        const bool is_sound = warm_entry_item(entry, &item) == 0;
        error = item_check(scrub, number, warm_key_space(&entry->key), &key,
                           is_sound ? &item : NULL, &digest);
    }
    /* Report unreadable keys while checking blocks. A damaged row in "values" may have lost its
     * key, but the block that refers to the row still has it. */
    if (scrub->tree == BLOCKS &&
        (entry->is_elsewhere ? scrub->lacks_rows : scrub->n_items_damaged > n_before)) {
        warm_hidden_keys_on_suspect_item(&scrub->hidden_keys, &entry->key);
    }
    return error;
}

/* Checks a block and its items, and adds its checksum to *sum. Damage to `name`, the block's LMDB
 * key, is never tolerated, because look-ups could miss the block. */
static int scrubbed_block_check(struct warm_scrub *scrub, uint64_t number, const MDB_val *name,
                                const MDB_val *data, uint64_t *sum)
{
    struct warm_block block;
    struct warm_name last;
    struct warm_entry entry;
    bool is_intact = warm_block_open(name, data, &block) == 0;
    int error = 0;
    last.bytes[0] = *(const unsigned char *)name->mv_data;
    scrub->run = is_intact ? *(const unsigned char *)name->mv_data % WARM_DUPLICATE_RUN : 0;
    while (error == 0 && is_intact && !warm_block_is_at_end(&block)) {
        is_intact = warm_block_next(&block, &last, &entry) == 0;
        if (is_intact) {
            warm_hidden_keys_on_entry(&scrub->hidden_keys, &last);
            error = entry_check(scrub, number, &entry);
        }
    }
    if (!is_intact) {
        if (warm_block_is_misnamed(data)) {
            return warm_pages_damaged(&scrub->pages, number, "has a block that fails its check");
        }
        error = warm_pages_damaged(&scrub->pages, number, "has a block that fails its check");
        warm_hidden_keys_on_damaged_block(&scrub->hidden_keys, name, data);
        return tolerate_if_allowed(scrub, error);
    }
    warm_hidden_keys_on_sound_block(&scrub->hidden_keys, name);
    *sum += block.check;
    return error;
}

static int scrubbed_value_check(struct warm_scrub *scrub, uint64_t number, const MDB_val *key,
                                const MDB_val *data, uint64_t *sum)
{
    struct warm_entry entry;
    if (key->mv_size != WARM_VALUE_KEY_BYTES) {
        return warm_pages_damaged(&scrub->pages, number, "has a row that fails its check");
    }
    if (warm_value_row_decode(data, &entry) != 0) {
        return tolerate_if_allowed(
            scrub, warm_pages_damaged(&scrub->pages, number, "has a row that fails its check"));
    }
    *sum += warm_segment_id(key);
    return entry_check(scrub, number, &entry);
}

static int scrubbed_long_row_check(struct warm_scrub *scrub, uint64_t number, const MDB_val *key,
                                   const MDB_val *data, uint64_t *sum)
{
    struct warm_long_leaf leaf;
    int rc = warm_long_decode(key, data, &leaf);
    if (rc == MDB_CORRUPTED) {
        return warm_pages_damaged(&scrub->pages, number, "has a row that fails its check");
    }
    if (rc != 0) {
        return 0;
    }
    if (scrub->tree == BLOCKS) {
        return scrubbed_block_check(scrub, number, &leaf.key, &leaf.item, sum);
    }
    return row_check(scrub, number, leaf.space, &leaf.key, &leaf.item, sum);
}

/* Checks the data of one row, according to the current tree. */
static int scrubbed_content_check(struct warm_scrub *scrub, uint64_t number, const MDB_val *key,
                                  const MDB_val *data, uint64_t *sum)
{
    struct warm_segment_row row;
    switch (scrub->tree) {
    case FREE:
        return scrubbed_free_list_check(scrub, number, data);
    case SEGMENTS:
        if (warm_segment_row_decode(key, data, &row) != 0) {
            return warm_pages_damaged(&scrub->pages, number, "has a row that fails its check");
        }
        return 0;
    case SYSTEM:
        return row_check(scrub, number, TIERS_SPACE_SYSTEM, key, data, sum);
    case USER:
        return row_check(scrub, number, TIERS_SPACE_USER, key, data, sum);
    case VALUES:
        return scrubbed_value_check(scrub, number, key, data, sum);
    case BLOCKS:
        if (warm_long_is_row(key)) {
            return scrubbed_long_row_check(scrub, number, key, data, sum);
        }
        return scrubbed_block_check(scrub, number, key, data, sum);
    default:
        if (warm_long_is_row(key)) {
            return scrubbed_long_row_check(scrub, number, key, data, sum);
        }
        if (key->mv_size >= strlen(WARM_META_DICTIONARIES) &&
            memcmp(key->mv_data, WARM_META_DICTIONARIES, strlen(WARM_META_DICTIONARIES)) == 0 &&
            !warm_dictionaries_intact(data)) {
            scrub->piece.dictionaries_damaged = true;
            scrub->warm->dictionaries_due = true;
        }
        return 0;
    }
}

static int value_reserve(struct warm_scrub *scrub, size_t bytes)
{
    if (bytes > scrub->value_size) {
        size_t size = (bytes + LAYOUT_PAGE_MAX - 1) / LAYOUT_PAGE_MAX * LAYOUT_PAGE_MAX;
        unsigned char *value = aligned_alloc(LAYOUT_PAGE_MAX, size);
        if (value == NULL) {
            return TIERS_NO_MEMORY;
        }
        free(scrub->value);
        scrub->value = value;
        scrub->value_size = size;
    }
    return 0;
}

/* Reads data from overflow pages. */
static int overflow_read(struct warm_scrub *scrub, uint64_t number, const struct warm_node *node,
                         MDB_val *ret_data)
{
    struct warm_pages *pages = &scrub->pages;
    uint32_t page_bytes = pages->meta.page_bytes;
    uint64_t first = layout_number_get(node->data, 0, 8);
    uint64_t n = (LAYOUT_PAGE_HEADER_BYTES - 1 + (uint64_t)node->data_len) / page_bytes + 1;
    uint64_t last_page = pages->meta.last_page;
    size_t len_max = WARM_NUMBER_ROW_BYTES + TIERS_LONG_KEY_BYTES_MAX +
                     WARM_ITEM_OVERHEAD_BYTES_MAX + TIERS_VALUE_BYTES_MAX;
    if ((scrub->tree != FREE && node->data_len > len_max) || n > last_page || first < 2 ||
        first > last_page + 1 - n) {
        return warm_pages_damaged(pages, number, "refers to pages that cannot exist");
    }
    int error = value_reserve(scrub, n * page_bytes);
    if (error) {
        return error;
    }
    error = warm_page_read(pages, first, LAYOUT_PAGE_OVERFLOW, scrub->value);
    /* A zeroed sector destroys the page header together with the row. Accept the damaged header
     * only if the row fails its checksum too: such a row is never deleted, so LMDB never uses the
     * header. */
    if (error == TIERS_CORRUPT && scrub->tolerates && scrub->tree >= VALUES &&
        !warm_long_is_row(&node->key)) {
        struct warm_block block;
        memset(scrub->value + page_bytes, 0, (n - 1) * page_bytes);
        *ret_data = warm_val(scrub->value + LAYOUT_PAGE_HEADER_BYTES, node->data_len);
        if (scrub->tree == VALUES) {
            return warm_value_row_is_sound(ret_data) ? error : 0;
        }
        return warm_block_open(&node->key, ret_data, &block) == 0 ? error : 0;
    }
    if (error) {
        return error;
    }
    uint64_t n_there = layout_number_get(scrub->value, LAYOUT_PAGE_LOWER_AT, 4);
    if (n_there < n || n_there > last_page + 1 - first) {
        return warm_pages_damaged(pages, first, "begins a value of the wrong length");
    }
    *ret_data =
        (MDB_val){.mv_size = node->data_len, .mv_data = scrub->value + LAYOUT_PAGE_HEADER_BYTES};
    if (n == 1) {
        return 0;
    }
    return warm_pages_read(pages, scrub->value + page_bytes, (n - 1) * page_bytes,
                           (first + 1) * page_bytes);
}

static int node_check(struct warm_scrub *scrub, uint64_t number, const struct warm_node *node,
                      uint64_t *sum)
{
    MDB_val data = {.mv_size = node->data_len, .mv_data = (void *)(uintptr_t)node->data};
    int error = 0;
    if (node->flags == LAYOUT_NODE_ELSEWHERE) {
        error = overflow_read(scrub, number, node, &data);
    } else if (node->flags != 0) {
        error = warm_pages_damaged(&scrub->pages, number, "has a node of kind %u", node->flags);
    }
    if (error) {
        return error;
    }
    error = scrubbed_content_check(scrub, number, &node->key, &data, sum);
    if (error) {
        return error;
    }
    if (scrub->wipes && node->flags == LAYOUT_NODE_ELSEWHERE) {
        return warm_overflow_wipe(&scrub->pages, scrub->value, node->data_len);
    }
    return 0;
}

/* Whether the step has done `bytes` of work. Decompression counts too, because a few pages of
 * compressed data may hold many megabytes of values. */
static bool step_is_full(const struct warm_scrub *scrub, uint64_t bytes)
{
    return scrub->pages.bytes_read + scrub->decoded_bytes / DECODED_PER_READ >= bytes;
}

/* Checks the leaf's nodes after the last checked key, and advances that key. Large values may
 * divide a leaf into several steps. A failure changes neither the key nor the sum. */
static int scrubbed_leaf_check(struct warm_scrub *scrub, uint64_t bytes)
{
    const struct level *leaf = &scrub->levels[scrub->depth - 1];
    uint64_t number = layout_number_get(leaf->page, 0, 8);
    uint64_t sum = 0;
    MDB_val last_checked = last_checked_get(scrub);
    MDB_val last = {0};
    for (size_t i = 0; i < leaf->n; i++) {
        struct warm_node node = warm_page_node(&scrub->pages, leaf->page, i, false);
        if (last_checked.mv_size > 0 &&
            tree_keys_compare(scrub->tree, &node.key, &last_checked) <= 0) {
            continue;
        }
        int error = node_check(scrub, number, &node, &sum);
        if (error) {
            return error;
        }
        last = node.key;
        if (step_is_full(scrub, bytes)) {
            break;
        }
    }
    if (last.mv_size > 0) {
        memcpy(scrub->last_checked, last.mv_data, last.mv_size);
        scrub->last_checked_len = last.mv_size;
        scrub->sum += sum;
    }
    return 0;
}

/* ---- Walking through the pages of a tree ---- */

/* Reads a branch or leaf into the buffer of `level`, and checks its nodes and keys. A wiper also
 * zeroes its unused bytes. */
static int page_enter(struct warm_scrub *scrub, unsigned level, uint64_t number)
{
    assert(level < scrub->depth);
    struct level *at = &scrub->levels[level];
    bool branch = level + 1 < scrub->depth;
    at->at = 0;
    int error = warm_page_read(&scrub->pages, number,
                               branch ? LAYOUT_PAGE_BRANCH : LAYOUT_PAGE_LEAF, at->page);
    if (error) {
        return error;
    }
    error = warm_page_check(&scrub->pages, number, at->page, branch, &at->n);
    if (error) {
        return error;
    }
    error = keys_check(scrub, level, number, branch);
    if (error) {
        return error;
    }
    if (scrub->wipes) {
        return warm_page_wipe(&scrub->pages, at->page);
    }
    return 0;
}

/* Descends from the page at `level` to a leaf: with `to_last_checked` to the leaf of the last
 * checked key, otherwise to the first leaf. */
static int leaf_enter(struct warm_scrub *scrub, unsigned level, bool to_last_checked)
{
    MDB_val last_checked = last_checked_get(scrub);
    int error = 0;
    for (; error == 0 && level + 1 < scrub->depth; level++) {
        struct level *at = &scrub->levels[level];
        while (to_last_checked && last_checked.mv_size > 0 && at->at + 1 < at->n) {
            MDB_val next = warm_page_node(&scrub->pages, at->page, at->at + 1, true).key;
            if (tree_keys_compare(scrub->tree, &next, &last_checked) > 0) {
                break;
            }
            at->at++;
        }
        error = page_enter(scrub, level + 1,
                           warm_page_node(&scrub->pages, at->page, at->at, true).page);
    }
    return error;
}

/* Moves to the next leaf. Returns TIERS_NOT_FOUND after the last leaf. */
static int leaf_next(struct warm_scrub *scrub)
{
    for (unsigned level = scrub->depth - 1; level-- > 0;) {
        struct level *at = &scrub->levels[level];
        if (at->at + 1 < at->n) {
            at->at++;
            int error = page_enter(scrub, level + 1,
                                   warm_page_node(&scrub->pages, at->page, at->at, true).page);
            if (error) {
                return error;
            }
            return leaf_enter(scrub, level + 1, false);
        }
    }
    return TIERS_NOT_FOUND;
}

/* Continues the check of one tree until the step is full. Returns TIERS_NOT_FOUND at the end of the
 * tree. */
static int tree_scrub(struct warm_scrub *scrub, const struct layout_tree *tree, uint64_t bytes)
{
    int error = warm_pages_tree_check(&scrub->pages, tree, scrub->tree == FREE);
    if (error) {
        return error;
    }
    if (tree->depth == 0) {
        return TIERS_NOT_FOUND;
    }
    scrub->depth = tree->depth;
    error = page_enter(scrub, 0, tree->root);
    if (error) {
        return error;
    }
    error = leaf_enter(scrub, 0, true);
    while (error == 0) {
        error = scrubbed_leaf_check(scrub, bytes);
        if (error || step_is_full(scrub, bytes)) {
            return error;
        }
        error = leaf_next(scrub);
    }
    return error;
}

static int scrub_metas_read(struct warm_scrub *scrub)
{
    struct layout_meta metas[2];
    uint32_t page_bytes = scrub->pages.meta.page_bytes;
    for (unsigned i = 0; i < 2; i++) {
        unsigned char *page = scrub->levels[i].page;
        int error = warm_pages_read(&scrub->pages, page, page_bytes, (uint64_t)i * page_bytes);
        if (error) {
            return error;
        }
        if (!layout_meta_get(page, &metas[i]) || metas[i].page_bytes != page_bytes) {
            return warm_pages_damaged(&scrub->pages, i, "is no meta page");
        }
    }
    int error = warm_pages_meta_choose(&scrub->pages, metas);
    if (error) {
        return error;
    }
    return warm_pages_length_check(&scrub->pages);
}

/* Reads the roots of all trees from the main tree, which is so small that it has only one page. */
static int trees_find(struct warm_scrub *scrub, struct layout_tree trees[N_TREES])
{
    static const char *const names[N_TREES] = {
        [META] = WARM_META_TREE, [SEGMENTS] = WARM_SEGMENTS_TREE, [SYSTEM] = WARM_SYSTEM_TREE,
        [USER] = WARM_USER_TREE, [VALUES] = WARM_VALUES_TREE,     [BLOCKS] = WARM_BLOCKS_TREE};
    struct level *root = &scrub->levels[0];
    uint64_t number = scrub->pages.meta.main.root;
    unsigned found = 1;
    int error = warm_page_read(&scrub->pages, number, LAYOUT_PAGE_LEAF, root->page);
    if (error) {
        return error;
    }
    error = warm_page_check(&scrub->pages, number, root->page, false, &root->n);
    if (error) {
        return error;
    }
    if (scrub->wipes) {
        error = warm_page_wipe(&scrub->pages, root->page);
        if (error) {
            return error;
        }
    }
    trees[FREE] = scrub->pages.meta.free;
    if (scrub->warm->format < WARM_FORMAT_RUNS) {
        trees[VALUES] = trees[BLOCKS] = (struct layout_tree){.root = LAYOUT_NO_PAGE};
        found += 2;
    }
    for (size_t i = 0; i < root->n; i++) {
        struct warm_node node = warm_page_node(&scrub->pages, root->page, i, false);
        for (unsigned tree = META; tree < N_TREES; tree++) {
            if (node.flags == LAYOUT_NODE_TREE && node.data_len == LAYOUT_TREE_BYTES &&
                node.key.mv_size == strlen(names[tree]) &&
                memcmp(node.key.mv_data, names[tree], node.key.mv_size) == 0) {
                trees[tree] = layout_tree_get(node.data);
                found++;
            }
        }
    }
    if (found != N_TREES) {
        return warm_pages_damaged(&scrub->pages, number, "does not name all trees");
    }
    return 0;
}

/* ---- Doing one step, and ending a pass over all trees ---- */

/* Ends a pass, and prepares the next. Returns TIERS_NOT_FOUND, or TIERS_CORRUPT if the sum shows
 * that rows are lost. */
static int scrub_pass_end(struct warm_scrub *scrub)
{
    assert(scrub->tree == N_TREES && scrub->last_checked_len == 0);
    uint64_t sum = scrub->sum;
    scrub->tree = 0;
    scrub->hidden_keys.last_sound.len = 0;
    scrub->sum = 0;
    warm_vital_save(scrub->warm, true);
    if (scrub->wipes || scrub->has_tolerated || sum == scrub->warm->runs->totals.sum) {
        return TIERS_NOT_FOUND;
    }
    const int error = DAMAGE_FOUND(TIERS_CORRUPT);
    const struct damage_site site = damage_site_take();
    snprintf(scrub->error_text, sizeof(scrub->error_text),
             "%s is damaged: its keys do not match the state hash%s", scrub->path, site.text);
    return error;
}

int warm_scrub_step(struct warm_scrub *scrub, uint64_t bytes, struct warm_scrub_piece *ret_piece)
{
    assert(scrub->tree < N_TREES);
    scrub->piece = (struct warm_scrub_piece){0};
    scrub->pages.bytes_read = 0;
    scrub->decoded_bytes = 0;
    int error = scrub_metas_read(scrub);
    struct layout_tree trees[N_TREES];
    if (error == 0) {
        error = trees_find(scrub, trees);
    }
    while (error == 0 && !step_is_full(scrub, bytes)) {
        error = tree_scrub(scrub, &trees[scrub->tree], bytes);
        if (error == TIERS_NOT_FOUND) {
            scrub->last_checked_len = 0;
            scrub->tree++;
            error = 0;
            if (scrub->tree == N_TREES) {
                error = scrub_pass_end(scrub);
            }
        }
    }
    /* Start writing the zeroed bytes to disk now. Otherwise the next commit would wait for all of
     * them. */
    if (error == 0 && scrub->wipes && file_write_back(scrub->pages.fd) != 0) {
        snprintf(scrub->error_text, sizeof(scrub->error_text), "cannot write %s: %s", scrub->path,
                 strerror(errno));
        error = TIERS_IO;
    }
    warm_buffer_trim(&scrub->decoder.value);
    scrub->piece.bytes_read = scrub->pages.bytes_read;
    *ret_piece = scrub->piece;
    return error;
}
