/* Proves that the tree "blocks" has no row between two neighbours. One thread.
 *
 * A block's check vouches for the keys from its first to its last, and for no others. LMDB has no
 * checksums: if damage in its pages hides a block, a search ends in what looks like a *gap* between
 * two blocks. The key would seem absent, or an older run would answer. So a caller that relies on a
 * gap calls warm_gap_check, which checks:
 *
 * - The rows around the gap must be in order, and the names of both neighbours must fit their
 *   blocks.
 * - If the two neighbours do not share a leaf, the pages from the root down to both must be well
 *   formed and in order.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_LMDB_GAPS_H
#define TIERS_WARM_LMDB_GAPS_H

#include "warm/table.h"

/* The rows on both sides of a gap. A row that does not exist is all zeros. */
struct warm_gap {
    struct warm_gap_row {
        MDB_val name, data;
    } before, after;
};

/* Whether the name of a block that fails its checksum seems undamaged. If so, the gap after the
 * block is real. */
bool warm_gap_name_is_sound(const MDB_val *name, const MDB_val *data);

/* Finds the two rows around `from` that warm_gap_check would read. The errors and the use of the
 * cursor are those of warm_gap_check. */
[[nodiscard]] int warm_gap_find(struct warm_view *view, const MDB_val *from, bool strictly_after,
                                struct warm_gap *gap);

/* Checks the gap from the name `from` up to the next block. `found` is the name of that block,
 * which has passed its checksum; it is empty if the run seemed to end. Call it after a seek in the
 * tree "blocks"; it moves that tree's cursor. Returns 0, TIERS_CORRUPT, TIERS_IO or
 * TIERS_NO_MEMORY. */
[[nodiscard]] int warm_gap_check(struct warm_view *view, const MDB_val *from, bool strictly_after,
                                 const MDB_val *found);
/* Whether this thread's last check of pages failed to read them. With this, a caller can
 * distinguish that TIERS_IO from a failed write. */
bool warm_gap_read_failed(void);
/* Resets warm_gap_read_failed. A thread calls it when it opens another index. */
void warm_gap_forget(void);

#endif
