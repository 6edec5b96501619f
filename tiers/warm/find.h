/* Looks keys up in the runs and rows of one transaction, on its thread. Results point into LMDB's
 * memory map, and are valid until the next write. The errors are TIERS_NOT_FOUND, TIERS_CORRUPT and
 * TIERS_IO.
 *
 * An item that is too large for a block has a row in the tree "values", so that merges never copy
 * it. The row's key is a big-endian u64. Its data is a u16 length, the item's key including the
 * space byte, and the item.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_FIND_H
#define TIERS_WARM_FIND_H

#include "warm/block/block.h"
#include "warm/table.h"
#include "warm/warm.h"

#define WARM_VALUE_HEAD_BYTES 2

/* The position where the last look-up of a user key ended. With it, ascending keys of one block are
 * found without a search in the tree. It is valid only within one snapshot, and starts zeroed. */
struct warm_finger {
    struct warm_block block;
    struct warm_name name;
};

/* Finds the first block of a run whose name is at least *name, or above *name if `strictly_after`
 * is set. Sets *name to the block's name. Does not read the block. */
[[nodiscard]] int warm_find_block(struct warm_view *view, bool strictly_after, MDB_val *name,
                                  MDB_val *ret_data);
/* Finds the key of `name` in the given block. Sets *ret_is_in_gap if the key lies outside the
 * block's range. The block then does not prove that its run lacks the key (warm/lmdb/gaps.h). */
[[nodiscard]] int warm_find_in_block(const struct warm_name *name, const MDB_val *block_name,
                                     const MDB_val *data, struct warm_entry *ret_entry,
                                     bool *ret_is_in_gap);
/* Returns the page of the first block that a look-up of the key would read, or NULL. Overwrites the
 * run id in `name`. */
void *warm_find_page(struct warm_view *view, struct warm_name *name);
/* Finds the newest entry of a key, which may be a deletion. Overwrites the run id in `name`. */
[[nodiscard]] int warm_find_entry(struct warm_view *view, struct warm_name *name,
                                  struct warm_entry *ret_entry);
/* Decodes the item of an entry, which must be the newest of its key. Returns TIERS_NOT_FOUND for a
 * deletion. */
[[nodiscard]] int warm_find_item(struct warm_view *view, const struct warm_entry *entry,
                                 struct warm_item *ret_item);

/* Splits a row of the tree "values" into its key and its encoded item. */
[[nodiscard]] int warm_value_row_decode(const MDB_val *row, struct warm_entry *ret_entry);
/* Whether the item in a row of the tree "values" passes its checksum. */
bool warm_value_row_is_sound(const MDB_val *row);

#endif
