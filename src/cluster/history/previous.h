/* Adds to each change in an answer the version that it has replaced: see `with_previous` in
 * changes.h. One revision may have changed many thousand keys, and each costs a search of the
 * history. So the work is resumable (step.h). It holds no place in the history's files.
 */
#ifndef TIERKV_CLUSTER_HISTORY_PREVIOUS_H
#define TIERKV_CLUSTER_HISTORY_PREVIOUS_H

#include "cluster/history/changes.h"
#include "cluster/history/period.h"

/* Initialize it with zeros, and set `held_bytes`. */
struct previous {
    size_t held_bytes; /* The size of the answer without previous versions */
    size_t bytes;      /* The size of the previous versions so far */
    /* The changes of the revision in progress, and the next one to list. */
    size_t first, end, next;
    struct previous_wanted *wanted; /* Those of them that may have a previous version */
    size_t n_wanted, n_found;
};

/* Adds the previous versions, revision by revision. Ends the answer before a revision for which a
 * previous version is missing, or when the previous versions have reached `bytes_max`. Returns 0,
 * STEP_PAUSED or a negative errno number. */
int previous_find(struct previous *previous, struct period *period, struct history_changes *changes,
                  uint64_t until_ms);
void previous_close(struct previous *previous);

#endif
