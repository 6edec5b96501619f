/* Keeps a state transfer from destroying the last copy of a value.
 *
 * If the sender has lost a value, the received state has only a "marker" for it: the key, metadata
 * and digest. This node's present state may still have the value. Such values are copied into the
 * new state before it replaces the present one.
 *
 * Runs on the download's thread. If a function returns false, download->reason says why.
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_LAST_COPIES_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_LAST_COPIES_H

#include "cluster/replica/transfer/download.h"
#include "tiers/repair.h"

/* Appends a marker to download->markers. Returns false if that fails, or if the present state is
 * known to be unreadable. */
bool last_copies_note(struct download *download, const struct tiers_damaged *marker);
/* Copies each value of download->markers that is intact in the present state into the new state at
 * `paths`. The new state must be complete and closed. Returns false if a copy cannot be stored, or
 * if the present state cannot tell whether it has a value. */
bool last_copies_carry(struct download *download, const struct replica_state_paths *paths);

#endif
