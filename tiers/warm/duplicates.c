/* Reads, writes and deletes *duplicates*: second copies of the rows that all keys depend on, such
 * as blocks with system keys. See warm/duplicates.h. A block's *name* is the id of its run and its
 * last key. Its *items* are the metadata and values of its keys.
 *
 * - A read compares a block with its duplicate. If they differ, it takes the one with fewer damaged
 *   items.
 * - A write of such a block also writes its duplicate, and those of its rows in the tree "values".
 * - A background pass goes through all run ids, and adds missing duplicates. It then writes the row
 *   "twins", which says that none is missing. Damage ends the pass without that row.
 */
#include "warm/duplicates.h"

#include "base/damage_site.h"
#include "base/number.h"
#include "warm/find.h"
#include "warm/private.h"

#include <assert.h>
#include <stdlib.h>

static_assert(WARM_RUNS_MAX < WARM_DUPLICATE_RUN, "no run has the id of a duplicate");

/* Copies a block's name into `buffer`, and XORs its run id with `run_flipped`. */
static MDB_val name_copy(const MDB_val *name, unsigned run_flipped, struct warm_name *buffer)
{
    buffer->len = number_min(name->mv_size, sizeof(buffer->bytes));
    memcpy(buffer->bytes, name->mv_data, buffer->len);
    buffer->bytes[0] = (unsigned char)(buffer->bytes[0] ^ run_flipped);
    return warm_val(buffer->bytes, buffer->len);
}

/* ---- Choosing between a row and its duplicate when reading ---- */

/* Whether the item passes its checksum and, for a system key, its value matches the digest. Values
 * of system keys are never compressed. */
static bool entry_is_sound(const struct warm_entry *entry)
{
    struct warm_item item;
    return warm_entry_item(entry, &item) == 0 &&
           (warm_key_space(&entry->key) != TIERS_SPACE_SYSTEM || item.value == NULL ||
            warm_entry_digest(entry, &item) == item.digest);
}

static size_t faults_count(struct warm_block block)
{
    struct warm_name name;
    struct warm_entry entry;
    size_t n = 0;
    while (!warm_block_is_at_end(&block) && warm_block_next(&block, &name, &entry) == 0) {
        n += !entry.is_elsewhere && entry.item.mv_size > 0 && !entry_is_sound(&entry);
    }
    return n;
}

/* Whether two blocks have the same item bytes. Compares only the shorter length, because one block
 * may be padded. */
static bool items_equal(const struct warm_block *a, const struct warm_block *b)
{
    return memcmp(a->body.mv_data, b->body.mv_data, number_min(a->body.mv_size, b->body.mv_size)) ==
           0;
}

void warm_duplicate_choose(struct warm_view *view, bool needs_items, MDB_val *name, MDB_val *data)
{
    struct warm_block block, duplicate;
    struct warm_name buffer;
    if (!needs_items && warm_block_open(name, data, &block) == 0) {
        return;
    }
    const MDB_val wanted = name_copy(name, WARM_DUPLICATE_RUN, &buffer);
    MDB_val duplicate_name = wanted, duplicate_data;
    if (warm_find_block(view, false, &duplicate_name, &duplicate_data) != 0 ||
        warm_val_compare(&duplicate_name, &wanted) != 0) {
        return;
    }
    const bool opens = warm_block_open(name, data, &block) == 0;
    const bool duplicate_opens = warm_block_open(&duplicate_name, &duplicate_data, &duplicate) == 0;
    if (opens && duplicate_opens && items_equal(&block, &duplicate)) {
        return;
    }
    view->duplicates_differ = true;
    if (duplicate_opens && (!opens || faults_count(duplicate) < faults_count(block))) {
        *name = duplicate_name;
        *data = duplicate_data;
    }
}

void warm_duplicate_choose_value(struct warm_view *view, const MDB_val *id, MDB_val *row)
{
    unsigned char buffer[WARM_VALUE_KEY_BYTES];
    const MDB_val key = warm_segment_key(warm_segment_id(id) | WARM_DUPLICATE_VALUE, buffer);
    MDB_val duplicate;
    struct warm_entry entry;
    if (warm_table_get(view, WARM_TREE_VALUES, &key, &duplicate) == 0 &&
        warm_val_compare(row, &duplicate) != 0) {
        view->duplicates_differ = true;
        *row = warm_value_row_decode(&duplicate, &entry) == 0 && entry_is_sound(&entry) ? duplicate
                                                                                        : *row;
    }
}

bool warm_duplicate_exists(struct warm_view *view, const MDB_val *name)
{
    struct warm_name buffer;
    MDB_val other = name_copy(name, WARM_DUPLICATE_RUN, &buffer), data;
    return warm_table_get(view, WARM_TREE_BLOCKS, &other, &data) == 0;
}

/* ---- Adding and deleting duplicates ---- */

/* Copies an existing row to the heap, because a put may move any row in the map. The copy has room
 * to be padded. The caller frees it. */
static int row_copy(struct warm_write *write, enum warm_tree tree, const MDB_val *key,
                    MDB_val *ret_copy)
{
    MDB_val row;
    const int rc = warm_table_get(&write->view, tree, key, &row);
    if (rc != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    void *bytes = calloc(1, number_max(row.mv_size, WARM_BLOCK_PADDED_BYTES));
    if (bytes == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(bytes, row.mv_data, row.mv_size);
    ret_copy->mv_data = bytes;
    ret_copy->mv_size = row.mv_size;
    return 0;
}

static bool row_is_absent(struct warm_write *write, enum warm_tree tree, const MDB_val *key)
{
    MDB_val row;
    return warm_table_get(&write->view, tree, key, &row) == MDB_NOTFOUND;
}

static int value_duplicate_add(struct warm_write *write, const MDB_val *id)
{
    unsigned char buffer[WARM_VALUE_KEY_BYTES];
    const MDB_val key = warm_segment_key(warm_segment_id(id) | WARM_DUPLICATE_VALUE, buffer);
    MDB_val copy = {0};
    /* Skip this row of the tree "values" if it has a duplicate already. Also skip it if it no
     * longer exists, because its key has been overwritten or deleted. */
    if (!row_is_absent(write, WARM_TREE_VALUES, &key) ||
        row_is_absent(write, WARM_TREE_VALUES, id)) {
        return 0;
    }
    int error = row_copy(write, WARM_TREE_VALUES, id, &copy);
    if (error) {
        return error;
    }
    error = warm_row_put(write, WARM_TREE_VALUES, &key, &copy, warm_segment_id(&key));
    free(copy.mv_data);
    return error;
}

/* Whether a block outside the user key space needs a duplicate. It does if it ends with a system
 * key, or is its run's first block in the next key space, WARM_SPACE_KEPT. That block shows where
 * the system keys end. */
static bool duplicate_is_wanted(struct warm_view *view, const MDB_val *name)
{
    const MDB_val key = warm_key_plain(name);
    MDB_val first = warm_val(name->mv_data, 2), data;
    return warm_key_space(&key) == TIERS_SPACE_SYSTEM ||
           (warm_find_block(view, false, &first, &data) == 0 &&
            warm_val_compare(&first, name) == 0);
}

int warm_duplicates_mark_incomplete(struct warm_write *write, bool *ret_were_all)
{
    MDB_val key = warm_val(WARM_META_DUPLICATES, strlen(WARM_META_DUPLICATES));
    const int rc = mdb_del(write->view.txn, write->view.warm->meta, &key, NULL);
    if (ret_were_all != NULL) {
        *ret_were_all = rc == 0;
    }
    if (rc == MDB_NOTFOUND) {
        return 0;
    }
    return warm_write_error(write, rc);
}

int warm_duplicates_add(struct warm_write *write, const MDB_val *name)
{
    struct warm *warm = write->view.warm;
    struct warm_name buffer;
    struct warm_block block = {0};
    struct warm_entry entry;
    MDB_val copy = {0};
    if (!warm_is_alone(warm)) {
        warm->last_duplicated.bytes[0] = warm->last_duplicated.len = 0;
        return warm_duplicates_mark_incomplete(write, NULL);
    }
    const MDB_val duplicate_name = name_copy(name, WARM_DUPLICATE_RUN, &buffer);
    if (!duplicate_is_wanted(&write->view, name) ||
        !row_is_absent(write, WARM_TREE_BLOCKS, &duplicate_name)) {
        return 0;
    }
    int error = row_copy(write, WARM_TREE_BLOCKS, name, &copy);
    if (error) {
        return error;
    }
    if (warm_block_open(name, &copy, &block) == 0) {
        copy.mv_size = number_max(copy.mv_size, WARM_BLOCK_PADDED_BYTES);
        const uint64_t check = warm_block_check_set(&duplicate_name, &copy);
        error = warm_row_put(write, WARM_TREE_BLOCKS, &duplicate_name, &copy, check);
    }
    while (error == 0 && !warm_block_is_at_end(&block) &&
           (error = warm_block_next(&block, &buffer, &entry)) == 0) {
        if (entry.is_elsewhere && warm_key_space(&entry.key) == TIERS_SPACE_SYSTEM) {
            error = value_duplicate_add(write, &entry.item);
        }
    }
    free(copy.mv_data);
    return error;
}

static int block_delete(struct warm_write *write, const MDB_val *name)
{
    struct warm_block block;
    MDB_val data;
    int error = warm_error(warm_table_get(&write->view, WARM_TREE_BLOCKS, name, &data));
    if (error) {
        return error;
    }
    error = warm_block_open(name, &data, &block);
    if (error) {
        return error;
    }
    return warm_row_delete(write, WARM_TREE_BLOCKS, name, block.check);
}

int warm_duplicates_delete(struct warm_write *write, const MDB_val *name)
{
    struct warm_name buffer;
    const MDB_val duplicate_name = name_copy(name, WARM_DUPLICATE_RUN, &buffer);
    int error = block_delete(write, name);
    if (error == 0 && !row_is_absent(write, WARM_TREE_BLOCKS, &duplicate_name)) {
        error = block_delete(write, &duplicate_name);
    }
    if (error == TIERS_NOT_FOUND) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return error;
}

static int value_delete(struct warm_write *write, uint64_t id)
{
    unsigned char buffer[WARM_VALUE_KEY_BYTES];
    const MDB_val key = warm_segment_key(id, buffer);
    MDB_val row;
    const int error = warm_error(warm_table_get(&write->view, WARM_TREE_VALUES, &key, &row));
    if (error || !warm_value_row_is_sound(&row)) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    return warm_row_delete(write, WARM_TREE_VALUES, &key, id);
}

int warm_duplicates_delete_value(struct warm_write *write, uint64_t id)
{
    const int error = value_delete(write, id);
    if (error) {
        return error;
    }
    return value_delete(write, id | WARM_DUPLICATE_VALUE);
}

/* ---- The pass that adds missing duplicates ---- */

bool warm_duplicates_due(const struct warm *warm)
{
    return warm->last_duplicated.bytes[0] <= WARM_RUNS_MAX && warm->runs->n > 0 &&
           warm_is_alone(warm);
}

/* Advances `last_block` to the next block of its run that needs a duplicate, and adds that
 * duplicate. If there is no such block, advances to the next run id. */
static int duplicate_next_block(struct warm_write *write, struct warm_name *last_block)
{
    assert(last_block->bytes[0] <= WARM_RUNS_MAX);
    if (last_block->len == 0) {
        warm_name_set(last_block, TIERS_SPACE_SYSTEM, NULL, 0);
    }
    MDB_val name = warm_val(last_block->bytes, last_block->len), data;
    if (last_block->bytes[1] != TIERS_SPACE_SYSTEM ||
        warm_find_block(&write->view, true, &name, &data) != 0) {
        last_block->bytes[0]++;
        last_block->len = 0;
        return 0;
    }
    name = name_copy(&name, 0, last_block);
    return warm_duplicates_add(write, &name);
}

int warm_duplicates_step(struct warm *warm, uint64_t bytes)
{
    struct warm_write *write = NULL;
    struct warm_name last_block = warm->last_duplicated;
    int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    warm->dictionaries_due |=
        warm->dictionaries.n > 0 && !warm_dictionaries_have_duplicate(write->view.txn, warm->meta);
    for (size_t n = 0; error == 0 && last_block.bytes[0] <= WARM_RUNS_MAX &&
                       n * WARM_BLOCK_BYTES_MAX + write->changed_bytes < bytes;
         n++) {
        error = duplicate_next_block(write, &last_block);
    }
    if (error == 0 && last_block.bytes[0] > WARM_RUNS_MAX && warm_is_alone(warm)) {
        MDB_val key = warm_val(WARM_META_DUPLICATES, strlen(WARM_META_DUPLICATES)),
                row = warm_val("", 0);
        const int rc = mdb_put(write->view.txn, warm->meta, &key, &row, MDB_NOOVERWRITE);
        write->changed_bytes += rc == 0;
        if (rc != MDB_KEYEXIST) {
            error = warm_write_error(write, rc);
        }
    }
    if (error || (write->changed_bytes == 0 && !warm->dictionaries_due)) {
        warm_write_abort(write);
    } else {
        error = warm_write_commit(write);
    }
    if (error == TIERS_CORRUPT) {
        warm->last_duplicated.bytes[0] = WARM_DUPLICATE_RUN;
    } else if (error == 0 && warm_is_alone(warm)) {
        warm->last_duplicated = last_block;
    }
    return error;
}
