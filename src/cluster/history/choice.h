/* Sorts the changes of one key into those that an undo has chosen, and all others: see `choice` in
 * changes.h. Only the history's thread calls these functions.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_CLUSTER_HISTORY_CHOICE_H
#define TIERKV_CLUSTER_HISTORY_CHOICE_H

#include "cluster/history/changes.h"
#include "cluster/history/period.h"

/* Updates `change`, the key's item in the answer, with the key's next change. The item begins with
 * only its key. May load another entry over the one that `found` points into. Returns 0 or -ENOMEM.
 */
int choice_take(struct period *present, const struct history_choice *choice,
                const struct volume_series_change *found, struct history_change *change);

#endif
