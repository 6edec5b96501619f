/* A *source* iterates in key order over the entries of one run, or over the rows of an earlier
 * format. Walks and merges have one source for each run. The errors are those of warm/find.h, but
 * reaching the end of the entries is no error: it sets `is_done`. A source belongs to one thread.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_SOURCE_H
#define TIERS_WARM_SOURCE_H

#include "warm/find.h"

/* Given in place of a run id, this selects the keys that are still in the format before runs, with
 * one LMDB row for each key. */
#define WARM_SOURCE_ROWS UINT8_MAX

struct warm_source {
    bool is_done; /* The source has no current entry */
    /* The source has skipped a damaged block, which it does only if warm_view.skips_damage is set.
     * The caller resets this flag. */
    bool has_passed;
    struct warm_entry entry; /* The current entry */
    struct warm_block block;
    MDB_val block_name; /* Name of the current block, in LMDB's map */
    /* Optional buffer. If set, each block is copied into it, so that the block's row can be
     * deleted. */
    unsigned char *copy;
    unsigned blocks;         /* Number of blocks entered so far */
    unsigned blocks_fetched; /* Number of blocks entered or prefetched */
    struct warm_name name;   /* The run id, and the key of the current entry */
};

void warm_source_begin(struct warm_source *source, uint8_t run);
/* Positions the source. With `strictly_after`, moves to the first entry above `key`. Otherwise
 * moves to the start of the first block that ends at or after `key`, so the entry may be below
 * `key`. A source of rows has no blocks: without `strictly_after`, it moves to the first row at or
 * after `key`. */
[[nodiscard]] int warm_source_enter(struct warm_source *source, struct warm_view *view,
                                    const MDB_val *key, bool strictly_after);
/* Moves to the first entry at or above `key`, which must not point into the source. */
[[nodiscard]] int warm_source_seek(struct warm_source *source, struct warm_view *view,
                                   const MDB_val *key);

[[nodiscard]] static inline int warm_source_next(struct warm_source *source, struct warm_view *view)
{
    if (warm_block_is_at_end(&source->block)) {
        return warm_source_enter(source, view, &source->entry.key, true);
    }
    return warm_block_next(&source->block, &source->name, &source->entry);
}

/* Returns a bit for each source that is at the lowest key, or 0 if all sources are done. */
uint64_t warm_sources_least(const struct warm_source *sources, size_t n);

#endif
