/* Adds and deletes rows in the LMDB trees that hold items. Each block of a run is one row.
 *
 * Each change also updates *the sum*: a checksum over all rows (warm_totals.sum in warm/runs.h),
 * which reveals a lost row. These functions run inside the write transaction, and return the errors
 * of warm_write_error.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_APPEND_H
#define TIERS_WARM_APPEND_H

#include "warm/block/block.h"
#include "warm/runs.h"
#include "warm/table.h"
#include "warm/warm.h"

/* Adds entries to a run, in key order. The run must have no other key between the first and the
 * last key that is added. */
struct warm_appender {
    struct warm_run *run;
    struct warm_builder builder;
};

void warm_appender_begin(struct warm_appender *appender, struct warm_run *run);
/* Adds an entry to the current block, and first writes that block if it is full. The item must fit
 * into a block. */
[[nodiscard]] int warm_append(struct warm_write *write, struct warm_appender *appender,
                              const struct warm_entry *entry);
/* Writes the current block, unless it is empty. The caller may append further entries afterwards.
 */
[[nodiscard]] int warm_append_end(struct warm_write *write, struct warm_appender *appender);

/* Reserves a row in the tree "values" for an item that does not go into a block. On entry,
 * `entry->item` has only a size. The caller encodes the item at *ret_item. Afterwards `entry->item`
 * is the key of the new row, which is stored in `buffer`. */
[[nodiscard]] int warm_append_value(struct warm_write *write, struct warm_entry *entry,
                                    unsigned char buffer[8], void **ret_item);

/* Deletes a row, and subtracts `part`, its share, from the sum. Returns TIERS_CORRUPT if the row is
 * missing. */
[[nodiscard]] int warm_row_delete(struct warm_write *write, enum warm_tree tree, const MDB_val *key,
                                  uint64_t part);
/* Stores a copy of a finished row, which must not lie in the map, and adds `part` to the sum. */
[[nodiscard]] int warm_row_put(struct warm_write *write, enum warm_tree tree, const MDB_val *key,
                               const MDB_val *row, uint64_t part);
/* Adds `part`, the share of the row `key`, to the sum. The scrubber recomputes the sum in the
 * background. If it has already passed that row, the commit corrects the scrubber's sum too. */
void warm_sum_add(struct warm_write *write, enum warm_tree tree, const MDB_val *key, uint64_t part);

#endif
