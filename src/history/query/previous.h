/* Adds to each change in an answer the version that it has replaced: see `with_previous` in
 * changes.h. One revision may have changed many thousand keys, and each costs a search of the
 * history. So the work is resumable (step.h), and the history may change between two steps.
 */
#ifndef TIERKV_HISTORY_QUERY_PREVIOUS_H
#define TIERKV_HISTORY_QUERY_PREVIOUS_H

#include "history/journal/search_many.h"
#include "history/period.h"
#include "history/query/changes.h"

/* Initialize it with zeros, and set `held_bytes`. */
struct previous {
    size_t held_bytes; /* The size of the answer without previous versions */
    size_t bytes;      /* The size of the previous versions so far */
    /* The changes of the revision in progress, and the end of its batch. */
    size_t first, end, batch_end;
    /* The changes of the batch that may have a previous version, and the rows of these versions. */
    struct previous_wanted *wanted;
    struct search_many_key *keys;
    size_t n_wanted, n_found;
    struct search_many search;
    bool is_searching;
    uint64_t n_rearrangements; /* The history's count when the batch began */
};

/* Adds the previous versions, revision by revision. Ends the answer before a revision for which a
 * previous version is missing, or when the previous versions have reached `bytes_max`. Returns 0,
 * STEP_PAUSED or a negative errno number. */
int previous_find(struct previous *previous, struct period *period, struct history_changes *changes,
                  uint64_t until_ms);
void previous_close(struct previous *previous);

#endif
