/* Second copies of the rows that all keys depend on. An index keeps them while it is *alone*: nobody has another state.
 *
 *   row                                          its *twin*
 *   a block with system keys                     the same block, in the run with the id plus WARM_TWIN_RUN
 *   a run's first block of kept versions         the same. Only that block tells where the system keys end
 *   a system key's row in the tree "values"      the same row, with the highest bit of its key set
 *   the dictionaries                             see warm/dictionaries.h
 *
 * A twin goes in the same transaction as its row. Any row may lack one, unless the tree "meta" has the empty row
 * "twins". Errors as in warm/append.h. */
#ifndef TIERS_WARM_TWINS_H
#define TIERS_WARM_TWINS_H

#include "warm/block.h"
#include "warm/table.h"
#include "warm/warm.h"

#define WARM_META_TWINS "twins"
#define WARM_TWIN_RUN   64
#define WARM_TWIN_VALUE (UINT64_C(1) << 63)

static inline bool warm_twin_is_possible(const MDB_val *name)
{
    return name->mv_size > 1 && ((const unsigned char *)name->mv_data)[1] != TIERS_SPACE_USER;
}

/* Any snapshot's thread. If the block is damaged and its twin is better, *name and *data become those of the twin.
 * Without `needs_items` only damage in the directory counts, which saves reading the twin. Moves the tree's cursor. */
void warm_twin_choose(struct warm_view *view, bool needs_items, MDB_val *name, MDB_val *data);
/* The same for a system key's row in the tree "values". */
void warm_twin_choose_value(struct warm_view *view, const MDB_val *id, MDB_val *row);
/* Whether this block has a twin, or is the twin of one. Its name is then right, even if it fails its check. */
bool warm_twin_exists(struct warm_view *view, const MDB_val *name);

/* The writer. Adds the twins that this block and its rows in "values" should have. `name` must not lie in the map. */
int warm_twins_add(struct warm_write *write, const MDB_val *name);
/* Deletes a block with its twin. TIERS_CORRUPT: one of them fails its check, so LMDB may be unable to free its page. */
int warm_twins_delete(struct warm_write *write, const MDB_val *name);
/* The same for a row in the tree "values". A copy that fails its check stays, unused. */
int warm_twins_delete_value(struct warm_write *write, uint64_t id);

/* Deletes the row "twins". *ret_were_all: it was there; may be NULL. */
int warm_twins_doubt(struct warm_write *write, bool *ret_were_all);

/* The writer. One pass adds the twins of rows from before the index was alone. A step is one transaction. */
bool warm_twins_due(const struct warm *warm);
int warm_twins_step(struct warm *warm, uint64_t bytes);

#endif
