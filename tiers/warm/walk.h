/* Iterates over the keys of a space in order. It merges all runs and rows of a snapshot, and leaves
 * out replaced and deleted entries. The errors are those of warm/find.h, and TIERS_NO_MEMORY. A
 * walk belongs to one thread.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_WALK_H
#define TIERS_WARM_WALK_H

#include "warm/source.h"

/* The state of an iteration. It starts zeroed. */
struct warm_walk {
    /* The sources, oldest first: one for each run. If some keys are still in the format before runs
     * (one LMDB row for each key), a source for them comes first. */
    struct warm_source *sources;
    size_t n, n_max;
    uint64_t present;      /* A bit for each source that is at `name`. 0: the next call must seek */
    struct warm_name name; /* The key that was returned last */
    bool includes_after;   /* The next seek also finds the key `after` itself */
    const struct warm_source *failed; /* The source that failed in the last call, or NULL */
    /* End of the key range that the caller scans, or empty for no end. The walk need not skip
     * deleted keys beyond it. */
    MDB_val to;
    size_t passed;     /* Number of deleted keys skipped */
    size_t passed_max; /* The walk fails with TIERS_BUSY instead of skipping more */
};

void warm_walk_free(struct warm_walk *walk);

/* Finds the entry of the first key after `after`, which may be empty. The entry is valid until
 * the next call. walk->name gets a copy of its key. The call is fast if `after` is the key that was returned last. */
[[nodiscard]] int warm_walk_next(struct warm_walk *walk, struct warm_view *view,
                                 enum tiers_space space, const MDB_val *after,
                                 const struct warm_entry **ret_entry);
/* Skips the damaged block after TIERS_CORRUPT, by setting walk->name to the block's last key.
 * Returns false if no block was the cause. */
bool warm_walk_skip_damage(struct warm_walk *walk);

#endif
