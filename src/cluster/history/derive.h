/* The outcome of an entry of puts alone, if a crash has lost it: the history itself knows what the keys
 * were before. */
#ifndef TIERKV_CLUSTER_HISTORY_DERIVE_H
#define TIERKV_CLUSTER_HISTORY_DERIVE_H

#include "cluster/history/archive.h"

/* Derives the outcome of the entry that the archive gets next. What cannot be known is left out: of
 * keys that were last changed before the history begins, and of locks, which may have ended. 0. -ENODATA:
 * the entry is not of puts alone. -EBADMSG: it is damaged. -ENOMEM. */
int outcome_derive(struct archive *archive, const struct log_entry *entry,
                   struct outcome *ret_outcome);

#endif
