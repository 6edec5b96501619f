/* Looks keys up in the runs and rows of one transaction. Results point into the map, until the next write.
 * Errors: TIERS_NOT_FOUND, TIERS_CORRUPT, TIERS_IO. One thread.
 *
 * An item that is too large for a block has a row in the tree "values", so that merges never copy it. The
 * row's key is a big-endian u64. It has the u16 length of the key with its space, that key, and the item.
 */
#ifndef TIERS_WARM_FIND_H
#define TIERS_WARM_FIND_H

#include "warm/block.h"
#include "warm/table.h"
#include "warm/warm.h"

#define WARM_VALUE_KEY_BYTES  8
#define WARM_VALUE_HEAD_BYTES 2

/* Where the last look-up of a user key has ended. Keys that come in order are then found without a search. It holds
 * only within one snapshot, and begins as zeros. */
struct warm_finger {
    struct warm_block block;
    struct warm_name name;
};

/* The first block of a run that ends at *name or later, or only later. *name becomes that of the block,
 * which is not read. */
int warm_find_block(struct warm_view *view, bool behind, MDB_val *name, MDB_val *ret_data);
/* The entry of a key in that block. *ret_is_in_gap: the block lacks it, but cannot tell that its run does (warm/gaps.h). */
int warm_find_in_block(const struct warm_name *name, const MDB_val *block_name, const MDB_val *data,
                       struct warm_entry *ret_entry, bool *ret_is_in_gap);
/* The page of the first block that a look-up of the key would read. NULL: none. Changes the run of `name`. */
void *warm_find_page(struct warm_view *view, struct warm_name *name);
/* The newest entry of a key, which may say that it is deleted. Changes the run of `name`. */
int warm_find_entry(struct warm_view *view, struct warm_name *name, struct warm_entry *ret_entry);
/* The item of an entry that is no garbage. */
int warm_find_item(struct warm_view *view, const struct warm_entry *entry,
                   struct warm_item *ret_item);

/* Takes a row of the tree "values" apart. */
int warm_value_row_decode(const MDB_val *row, struct warm_entry *ret_entry);
/* Whether its item passes its check. */
bool warm_value_row_holds(const MDB_val *row);

#endif
