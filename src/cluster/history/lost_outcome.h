/* Reconstructs an entry's outcome (command/outcome.h) that a crash has lost. This works for entries
 * with only plain puts, because the journal has the keys' previous versions. */
#ifndef TIERKV_CLUSTER_HISTORY_LOST_OUTCOME_H
#define TIERKV_CLUSTER_HISTORY_LOST_OUTCOME_H

#include "cluster/history/volume_series.h"

/* Reconstructs the outcome of the journal's next entry. Leaves out the metadata of keys that were
 * last changed before the journal begins, and of locks, which may have ended.
 *
 * Returns 0, -ENODATA if the entry has more than plain puts, -EBADMSG if it is damaged, or -ENOMEM.
 */
int outcome_derive(struct volume_series *journal, const struct log_entry *entry,
                   struct outcome *ret_outcome);

#endif
