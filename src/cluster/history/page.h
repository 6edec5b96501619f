/* Finds the keys that have changed after a revision, in key order, with their versions at that
 * revision. A page of a list at that revision needs them: see `keys_max` in changes.h.
 *
 * Only the history's thread calls these functions.
 *
 * A period is a part of the history without a gap in its revisions.
 */
#ifndef TIERKV_CLUSTER_HISTORY_PAGE_H
#define TIERKV_CLUSTER_HISTORY_PAGE_H

#include "cluster/history/changes.h"
#include "cluster/history/period.h"

#define PAGE_KEYS_MAX 10000
/* On a hard disk each key may cost a seek. So a slow page is cut to this size, and pages grow again
 * while they are quick. */
#define PAGE_KEYS_SLOW 48

/* The changes of one period after a revision. */
struct page_stretch {
    struct period *period;
    uint64_t after;
};

/* Answers the query in key order, with the changes up to `revision`. The elements of `stretches`
 * must follow one another, from changes->after to the present period. The keys take at most about
 * changes->bytes_max, and so do the values. A version that is erased, damaged or hard to find is
 * left out.
 *
 * Returns 0 or a negative errno number. The caller frees the answer, even after a failure.
 */
int page_find(const struct page_stretch *stretches, size_t n, struct history_changes *changes,
              uint64_t revision);

/* history_changes_cut frees all changes but the first n. history_previous_drop frees a change's
 * previous version. */
void history_changes_cut(struct history_changes *changes, size_t n);
void history_previous_drop(struct history_change *change);

#endif
