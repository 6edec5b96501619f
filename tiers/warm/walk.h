/* Goes through the keys of a space in order: it merges all runs and rows of a snapshot, and leaves out the
 * garbage. Errors as in warm/find.h, and TIERS_NO_MEMORY. One thread. */
#ifndef TIERS_WARM_WALK_H
#define TIERS_WARM_WALK_H

#include "warm/source.h"

/* Begins as zeros. */
struct warm_walk {
    struct warm_source *sources; /* The oldest first */
    size_t n, n_max;
    uint64_t present;      /* The sources that are at `name`, a bit for each. 0: it must seek */
    struct warm_name name; /* The last key that it has returned */
    const struct warm_source *failed; /* In the last call; NULL: none */
    MDB_val to;                       /* See warm_next_limit */
    size_t passed;                    /* Deleted keys */
};

void warm_walk_free(struct warm_walk *walk);

/* The entry of the first key behind `after`, which may be empty. Its key is valid until the next call.
 * Fast if `after` is the last key. */
int warm_walk_next(struct warm_walk *walk, struct warm_view *view, enum tiers_space space,
                   const MDB_val *after, struct warm_entry *ret_entry);
/* After TIERS_CORRUPT: `name` becomes the last key of the damaged block. False: no block was the cause. */
bool warm_walk_pass_damage(struct warm_walk *walk);

#endif
