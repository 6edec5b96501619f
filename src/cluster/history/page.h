/* The changes after a revision by key: what a page of a list at that revision needs. See `keys_max` in changes.h.
 *
 * The history's thread. */
#ifndef TIERKV_CLUSTER_HISTORY_PAGE_H
#define TIERKV_CLUSTER_HISTORY_PAGE_H

#include "cluster/history/changes.h"
#include "cluster/history/past.h"

#define PAGE_KEYS_MAX 10000
/* On a hard disk each key may cost a seek. So a slow page is cut to this size, and pages grow again while they are quick. */
#define PAGE_KEYS_SLOW 48

/* Changes of one past after a revision. */
struct page_stretch {
    struct past *past;
    uint64_t after;
};

/* Answers up to that revision. The stretches follow one another, from changes->after to the present past. The keys take
 * about changes->bytes_max at most, and so do the values. A version that is erased, damaged or hard to find is left out.
 * 0 or a negative errno number. The caller frees the answer, also after a failure. */
int page_find(const struct page_stretch *stretches, size_t n, struct history_changes *changes,
              uint64_t revision);

/* changes.c: frees all changes but the first n; and the version before a change. */
void history_changes_cut(struct history_changes *changes, size_t n);
void history_previous_drop(struct history_change *change);

#endif
