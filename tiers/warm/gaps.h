/* Proves that the tree "blocks" has no row between two neighbours. One thread.
 *
 * A block's check vouches for the keys from its first to its last, and for no others. LMDB has no checksums: if
 * damage in its pages hides a block, a search ends in what looks like a *gap* between two blocks. The key would
 * seem absent, or an older run would answer. So whoever relies on a gap has it checked:
 *
 * - The rows around it must be in order, and the names of both neighbours must fit their blocks.
 * - If they do not share a leaf, the pages from the root down to both must be well formed and in order.
 */
#ifndef TIERS_WARM_GAPS_H
#define TIERS_WARM_GAPS_H

#include "warm/table.h"

/* A row that is absent is all zeros. */
struct warm_gap {
    struct warm_gap_row {
        MDB_val name, data;
    } before, after;
};

/* For a block that fails its check: whether only its bytes seem damaged, so that the gap behind it is real. */
bool warm_gap_name_holds(const MDB_val *name, const MDB_val *data);

/* The neighbours that the check would read. Errors as below. */
int warm_gap_find(struct warm_view *view, const MDB_val *from, bool behind, struct warm_gap *gap);

/* For the gap from the name `from` up to the next block. `found` is the name of that block, which has passed its
 * check; empty if the run has seemed to end. 0, TIERS_CORRUPT, TIERS_IO or TIERS_NO_MEMORY. Both functions follow a
 * seek in the tree, and move its cursor. */
int warm_gap_check(struct warm_view *view, const MDB_val *from, bool behind, const MDB_val *found);
/* Whether this thread could not read the pages for its last check. It tells that TIERS_IO from one of a write. */
bool warm_gap_was_unread(void);
/* For a thread that opens another index. */
void warm_gap_forget(void);

#endif
