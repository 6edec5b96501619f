/* Looks up several user keys at once, so that their CPU cache misses overlap. Later look-ups of
 * these keys in the same snapshot use the results. A batch belongs to one thread. */
#ifndef TIERS_WARM_BATCH_H
#define TIERS_WARM_BATCH_H

#include "warm/block/block.h"
#include "warm/warm.h"

struct warm_batch;

struct warm_found {
    struct warm_entry entry; /* The entry found. An empty key means that the search must go on */
    /* One bit for each run (sorted layer of the index, warm/runs.h) that is left to search. */
    uint64_t selected;
    const void *page; /* The page of the key's block in the newest run that may have it, or NULL */
    bool is_resident; /* The entry's data is in memory: it lies on a page that the batch has read */
};

/* Looks up the keys, and replaces the snapshot's previous batch with the results. `n` is from 1 to
 * TIERS_PREFETCH_MAX. The keys are copied. With `residency`, only pages that are in memory are
 * read. With NULL, the call may wait for the disk. */
void warm_batch_run(struct warm_read *read, struct warm_residency *residency,
                    const struct tiers_key *keys, size_t n);
/* Works like warm_batch_run without `residency`, but only finds the page of each key's block, and
 * does not read it. So the caller can fetch these pages together (warm_page_missing). */
void warm_batch_locate(struct warm_read *read, const struct tiers_key *keys, size_t n);
/* Completes warm_batch_locate: searches the blocks, in the copies of warm_pages_fetch if it has made
 * any. The results are valid only until the next warm_pages_fetch. */
void warm_batch_search(struct warm_read *read);
/* Returns the result for `key`, which begins with the byte of its space. Returns NULL if the key is
 * not in the batch. */
const struct warm_found *warm_batch_find(struct warm_batch *batch, const MDB_val *key);

#endif
