/* Looks several user keys up in step, so that their cache misses overlap. The snapshot's later look-ups of these keys
 * take the results. One thread. */
#ifndef TIERS_WARM_BATCH_H
#define TIERS_WARM_BATCH_H

#include "warm/block.h"
#include "warm/warm.h"

struct warm_batch;

struct warm_found {
    struct warm_entry entry; /* Its key is empty if the search must go on */
    uint64_t selected;       /* In these runs: see warm_runs_select */
    bool is_resident;        /* The item lies on a page that the batch has read */
};

/* Replaces the snapshot's batch. `n` is from 1 to TIERS_PREFETCH_MAX. Keys are copied. With `residency` it
 * reads only pages that are in memory. With NULL it may wait for the disk. */
void warm_batch_run(struct warm_read *read, struct warm_residency *residency,
                    const struct tiers_key *keys, size_t n);
/* For a key with its space. NULL: the batch lacks it. */
const struct warm_found *warm_batch_find(struct warm_batch *batch, const MDB_val *key);

#endif
