/* The mover's part of repairing damaged values (tiers/repair.h). It stores the good copies that the
 * program has obtained, and searches the index for damaged values that are not listed yet. Mover
 * thread only. */
#ifndef TIERS_REPAIR_MOVER_REPAIR_H
#define TIERS_REPAIR_MOVER_REPAIR_H

#include "tiers/tiers.h"

struct mover;

struct mover_repair {
    uint64_t retry_ms; /* After a failure, the time when work resumes */
    uint64_t tidy_ms;  /* When to check next whether damaged values were overwritten */
    /* The log index up to which changes were on disk at the last check for overwritten damaged
     * values. */
    uint64_t tidied_index;
    /* Number of values that were still listed as damaged after the last check for overwritten
     * values. */
    size_t n_tidied;

    bool searches;
    bool checks_inline;     /* The search also checks the values of the warm tier */
    enum tiers_space space; /* With `key`, the cursor of the search: the last key visited */
    size_t key_len;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
};

/* Does one step of the repair work. Returns true if there is more to do at once. */
bool mover_repair_step(struct mover *mover);

#endif
