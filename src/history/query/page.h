/* Finds the keys that have changed after a revision, in key order, with their versions at that
 * revision. A page of a list at that revision needs them: see `keys_max` in changes.h.
 *
 * Only the history's thread calls these functions.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_QUERY_PAGE_H
#define TIERKV_HISTORY_QUERY_PAGE_H

#include "history/period.h"
#include "history/query/changes.h"

#define PAGE_KEYS_MAX 10000
/* On a hard disk each key may cost a seek. So a slow page is halved until it is done or has
 * this size. Pages grow again while they are quick. */
#define PAGE_KEYS_SLOW 48

/* The changes of one period after a revision. */
struct page_stretch {
    struct period *period;
    uint64_t after;
};

struct page;

/* Begins to answer the query in key order, with the changes up to `revision`. The elements of
 * `stretches` must follow one another, from changes->after to the present period. The keys take at
 * most about changes->bytes_max, and so do the values. A version that is erased, damaged or hard to
 * find is left out.
 *
 * Returns 0 or -ENOMEM. The caller frees the page and the answer, even after a failure.
 */
int page_begin(const struct page_stretch *stretches, size_t n, struct history_changes *changes,
               uint64_t revision, struct page **ret_page);
/* Works on the answer. Is resumable (step.h), and the history may change between two steps. Returns
 * 0, STEP_PAUSED, -ESTALE if such a change has made the work useless, or another negative errno
 * number. */
int page_step(struct page *page, uint64_t until_ms);
/* Frees a page or NULL. */
void page_close(struct page *page);

#endif
