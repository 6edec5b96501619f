/* Finds the later changes of the keys in some adjacent volumes of the journal, which are about to be
 * retired (retire.h).
 *
 * The indexes of these volumes are loaded as one sorted list, and merged with the index of each
 * later volume. That merge is the main cost of a large history, and the loaded volumes share it.
 *
 * The work is resumable (step.h). Between two steps the journal may grow, but no volume may be
 * deleted or rewritten. The functions return 0, STEP_PAUSED or a negative errno number; a damaged
 * index gives -EBADMSG. After a failure only successors_close may follow.
 */
#ifndef TIERKV_HISTORY_VERSIONS_SUCCESSORS_H
#define TIERKV_HISTORY_VERSIONS_SUCCESSORS_H

#include "history/versions/quiet.h"

/* The approximate memory that the index of one loaded volume takes at most. */
#define SUCCESSORS_VOLUME_BYTES (14u << 20)

/* What has happened to a key after one of its changes. */
struct successors_fate {
    uint64_t until; /* The revision of the next change; 0: there is none */
    /* The summary is complete only if it counts fewer than QUIET_VERSIONS changes. */
    struct quiet_successors summary;
};

/* Initialize it with zeros. */
struct successors {
    size_t first, n_volumes; /* The loaded volumes, by their positions in the journal */
    /* While the indexes are being loaded: a cursor in each. One that has ended has no row.key. */
    struct tree_cursor *cursors;
    struct rows rows; /* The indexes, sorted by key; the newest row of a key comes first */
    /* For the newest row of each key, the changes after the loaded volumes, up to `searched`. */
    struct successors_fate *fates;
    uint64_t searched;
    /* The newest rows of those keys whose fates can still change in a way that matters. */
    uint32_t *open;
    size_t n_open;
    size_t n_merged; /* How many of `open` have been merged with the next later volume */
};

/* Loads the indexes of the n finished volumes from `first` on. */
int successors_load(struct successors *successors, struct volume_series *journal, size_t first,
                    size_t n, uint64_t until_ms);
/* Adds the changes after successors->searched, up to the revision `upto`, to the fates. */
int successors_find(struct successors *successors, struct volume_series *journal, uint64_t upto,
                    uint64_t until_ms);
/* Restricts later calls of successors_find to the keys without any later change so far. */
void successors_narrow(struct successors *successors);
/* Frees the memory, and zeroes the struct. */
void successors_close(struct successors *successors);

/* Whether the rows `i` and `k` have the same key. */
bool successors_share_key(const struct successors *successors, size_t i, size_t k);
/* Adds a change to a summary, without counting it. */
static inline void successors_summarize(struct quiet_successors *summary,
                                        const struct tree_row *change)
{
    summary->last = change->revision > summary->last ? change->revision : summary->last;
    summary->is_deleted |= tree_row_is_delete(change);
}

#endif
