/* Merges a range of keys from several runs (the sorted layers of the warm index) into the oldest of
 * them, within the write transaction. See warm/merge.h. */
#ifndef TIERS_WARM_MERGE_RANGE_H
#define TIERS_WARM_MERGE_RANGE_H

#include "warm/block/block.h"
#include "warm/warm.h"

struct warm_range {
    size_t target; /* Index of the run that receives the entries */
    size_t end;    /* The entries come from the runs target + 1 to end - 1 */
    /* Also merge the keys that are still in the format before runs, with one LMDB row for each key.
     */
    bool takes_rows;
    uint64_t bytes; /* The merge stops after reading this many bytes, even within the range */
    /* The merge also stops after this key, whose first byte is its key space. May be NULL. */
    const MDB_val *pause;
    /* The last key of the range; its first byte is its key space. NULL: no end. */
    const MDB_val *last;
    /* In: the first key of the range. Out: the first key that was not merged, or the lowest
     * possible key if the range is done. */
    struct warm_name *progress;
    bool is_done; /* Result: nothing is left in the range */
};

[[nodiscard]] int warm_merge_range(struct warm_write *write, struct warm_range *range);
/* Rewrites the target's item blocks as column blocks, without taking entries from other runs. Here
 * `progress` is the last key of the block that was handled last. */
[[nodiscard]] int warm_merge_range_convert(struct warm_write *write, struct warm_range *range);

#endif
