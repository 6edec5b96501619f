/* Goes through the entries of one run in key order, or through the rows of an earlier format. Walks and
 * merges have one for each. Errors as in warm/find.h; the end is none. One thread. */
#ifndef TIERS_WARM_SOURCE_H
#define TIERS_WARM_SOURCE_H

#include "warm/find.h"

/* In place of the id of a run. */
#define WARM_SOURCE_ROWS UINT8_MAX

struct warm_source {
    bool is_done;    /* It has no further entry */
    bool has_passed; /* A damaged block, in a view that passes damage. The caller resets it */
    struct warm_entry entry; /* The present one */
    struct warm_block block;
    MDB_val block_name;      /* In the map */
    unsigned char *copy;     /* May be set: room for a block, so that its row can be deleted */
    unsigned blocks;         /* Entered so far */
    unsigned blocks_fetched; /* Of these and the next ones */
    struct warm_name name;   /* The run, and the key of the entry */
};

void warm_source_begin(struct warm_source *source, uint8_t run);
/* Goes to the first block that has a key from `key` on, and there to its first entry, which may lie
 * before the key. With `behind`, and among rows, it goes to the first entry behind the key, or from it on. */
int warm_source_enter(struct warm_source *source, struct warm_view *view, const MDB_val *key,
                      bool behind);

static inline int warm_source_next(struct warm_source *source, struct warm_view *view)
{
    return warm_block_is_at_end(&source->block)
               ? warm_source_enter(source, view, &source->entry.key, true)
               : warm_block_next(&source->block, &source->name, &source->entry);
}

/* The sources with the least key, a bit for each. 0: all are done. */
uint64_t warm_sources_least(const struct warm_source *sources, size_t n);

#endif
