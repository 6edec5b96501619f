/* Keeps a second copy of each row that all keys depend on. An index does so while it is *alone*: no
 * peer has a copy of the state to rebuild it from.
 *
 *   row                                   its duplicate
 *   a block with system keys              the same block, under its run id + WARM_DUPLICATE_RUN
 *   a run's first block of kept versions  likewise. Only this block shows where system keys end
 *   a system key's row in "values"        the same row, with the highest bit of its key set
 *   the dictionaries                      see warm/dictionaries.h
 *
 * A duplicate is deleted in the same transaction as its row. Any row may lack its duplicate, unless
 * the tree "meta" has the empty row "twins". The errors are those of warm/append.h.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_DUPLICATES_H
#define TIERS_WARM_DUPLICATES_H

#include "warm/block/block.h"
#include "warm/table.h"
#include "warm/warm.h"

#define WARM_META_DUPLICATES "twins"
#define WARM_DUPLICATE_RUN   64
#define WARM_DUPLICATE_VALUE (UINT64_C(1) << 63)

static inline bool warm_duplicate_is_possible(const MDB_val *name)
{
    return name->mv_size > 1 && ((const unsigned char *)name->mv_data)[1] != TIERS_SPACE_USER;
}

/* Replaces *name and *data by the block's duplicate, if the block is damaged and the duplicate is
 * better. Without `needs_items`, only damage in the block's directory counts, which saves reading
 * the duplicate. Moves the tree's cursor. The thread of any snapshot may call it. */
void warm_duplicate_choose(struct warm_view *view, bool needs_items, MDB_val *name, MDB_val *data);
/* Replaces *row, a system key's row in the tree "values", by its duplicate if the two differ and
 * the duplicate is sound. */
void warm_duplicate_choose_value(struct warm_view *view, const MDB_val *id, MDB_val *row);
/* Whether this block has a duplicate, or is the duplicate of another. If so, its name is correct
 * even if the block fails its checksum. */
bool warm_duplicate_exists(struct warm_view *view, const MDB_val *name);

/* Adds the duplicates that this block and its rows in "values" should have. `name` must not point
 * into LMDB's map. */
[[nodiscard]] int warm_duplicates_add(struct warm_write *write, const MDB_val *name);
/* Deletes a block and its duplicate. Returns TIERS_CORRUPT if one of them fails its checksum,
 * because LMDB may then be unable to free its page. */
[[nodiscard]] int warm_duplicates_delete(struct warm_write *write, const MDB_val *name);
/* Deletes a row of the tree "values" and its duplicate. A copy that fails its checksum stays in the
 * tree, unused. */
[[nodiscard]] int warm_duplicates_delete_value(struct warm_write *write, uint64_t id);

/* Records that some duplicates may be missing, by deleting the row "twins". *ret_were_all tells
 * whether that row existed; the pointer may be NULL. */
[[nodiscard]] int warm_duplicates_mark_incomplete(struct warm_write *write, bool *ret_were_all);

/* Whether warm_duplicates_step still has work. Call it on the writing thread. */
bool warm_duplicates_due(const struct warm *warm);
/* Adds duplicates for rows that were written before the index was alone. Each call does the next
 * part of this work, in one transaction of about `bytes`. */
[[nodiscard]] int warm_duplicates_step(struct warm *warm, uint64_t bytes);

#endif
