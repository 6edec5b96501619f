/* Reconstructs an entry's outcome (command/outcome.h) that a crash has lost. This works for entries
 * with only plain puts, because the journal has the keys' previous versions.
 *
 * An entry's outcome records the effects that the log entry does not show, such as its keys' new
 * revisions. The journal is the history's copy of the applied log entries.
 */
#ifndef TIERKV_CLUSTER_HISTORY_LOST_OUTCOME_H
#define TIERKV_CLUSTER_HISTORY_LOST_OUTCOME_H

#include "cluster/history/volume_series.h"

/* Reconstructs the outcome of the journal's next entry. The outcome has no version numbers for keys
 * that were last changed before the journal begins, nor for keys that were locked, since the lock
 * may have ended.
 *
 * Returns 0, -ENODATA if the entry has more than plain puts, -EBADMSG if it is damaged, or -ENOMEM.
 */
int outcome_derive(struct volume_series *journal, const struct log_entry *entry,
                   struct outcome *ret_outcome);

#endif
