/* Appends entries to a run (a sorted sequence of blocks in the warm index), and writes its blocks.
 * Also updates the checksum over all rows, which reveals a lost row. See warm/append.h. */
#include "warm/append.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "warm/duplicates.h"
#include "warm/find.h"
#include "warm/lmdb/scrub.h"
#include "warm/private.h"

#include <assert.h>

void warm_sum_add(struct warm_write *write, enum warm_tree tree, const MDB_val *key, uint64_t part)
{
    write->view.runs->totals.sum += part;
    if (write->view.warm->scrub != NULL &&
        warm_scrub_passed(write->view.warm->scrub, &write->view, tree, key)) {
        write->passed_sum += part;
    }
}

int warm_row_put(struct warm_write *write, enum warm_tree tree, const MDB_val *key,
                 const MDB_val *row, uint64_t part)
{
    MDB_val reserved = {.mv_size = row->mv_size};
    const int rc = warm_table_reserve(&write->view, tree, key, &reserved);
    if (rc == 0) {
        memcpy(reserved.mv_data, row->mv_data, row->mv_size);
        write->changed_bytes += number_max(row->mv_size, WARM_BLOCK_BYTES_MAX);
        warm_sum_add(write, tree, key, part);
    }
    return warm_write_error(write, rc);
}

int warm_row_delete(struct warm_write *write, enum warm_tree tree, const MDB_val *key,
                    uint64_t part)
{
    warm_sum_add(write, tree, key, -part);
    return warm_write_error(write, warm_required(warm_table_delete(&write->view, tree, key)));
}

void warm_appender_begin(struct warm_appender *appender, struct warm_run *run)
{
    appender->run = run;
    warm_builder_begin(&appender->builder, run->id);
}

int warm_append_end(struct warm_write *write, struct warm_appender *appender)
{
    struct warm_builder *builder = &appender->builder;
    if (warm_builder_is_empty(builder)) {
        return 0;
    }
    assert(builder->name.bytes[0] == appender->run->id);
    const MDB_val name = warm_val(builder->name.bytes, builder->name.len);
    MDB_val data = {.mv_size =
                        number_max(warm_builder_size(builder),
                                   warm_is_alone(write->view.warm) ? WARM_BLOCK_PADDED_BYTES : 0)};
    const int rc = warm_table_reserve(&write->view, WARM_TREE_BLOCKS, &name, &data);
    if (rc != 0) {
        return warm_write_error(write, rc);
    }
    write->changed_bytes += number_max(data.mv_size, WARM_BLOCK_BYTES_MAX);
    warm_sum_add(write, WARM_TREE_BLOCKS, &name, warm_builder_end(builder, &data));
    if (!warm_duplicate_is_possible(&name)) {
        return 0;
    }
    return warm_duplicates_add(write, &name);
}

int warm_append(struct warm_write *write, struct warm_appender *appender,
                const struct warm_entry *entry)
{
    int error = 0;
    while (error == 0 && !warm_builder_add(&appender->builder, entry)) {
        error = warm_append_end(write, appender);
    }
    appender->run->entries++;
    appender->run->weight += warm_entry_weight(entry);
    return error;
}

int warm_append_value(struct warm_write *write, struct warm_entry *entry, unsigned char buffer[8],
                      void **ret_item)
{
    assert(!entry->is_elsewhere);
    assert(entry->item.mv_size > WARM_BLOCK_ITEM_BYTES_MAX);
    const uint64_t id = ++write->view.runs->totals.next_value;
    MDB_val row = {.mv_size = WARM_VALUE_HEAD_BYTES + entry->key.mv_size + entry->item.mv_size};
    entry->item = warm_segment_key(id, buffer);
    entry->is_elsewhere = true;
    entry->is_decoded = false;
    const int rc = warm_table_reserve(&write->view, WARM_TREE_VALUES, &entry->item, &row);
    if (rc != 0) {
        return warm_write_error(write, rc);
    }
    unsigned char *out = row.mv_data;
    bytes_little_endian_put(out, entry->key.mv_size, WARM_VALUE_HEAD_BYTES);
    *ret_item = mempcpy(out + WARM_VALUE_HEAD_BYTES, entry->key.mv_data, entry->key.mv_size);
    write->changed_bytes += row.mv_size;
    warm_sum_add(write, WARM_TREE_VALUES, &entry->item, id);
    return 0;
}
