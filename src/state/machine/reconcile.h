/* Makes the rows agree again after a salvage has given some up (state/damage/salvage.h).
 *
 *   missing                                    afterwards
 *   the row of a key's end, lease or holder    made anew from the key
 *   a lease that has a key or a lock           a lease or a session of a day
 *   both the row and the lease of a holder     the key is an orphan (session.h)
 *   the timer of a check                       begins again
 *   a node, service, check or session          the items of the catalog that depend on it are gone, too
 *
 * A salvage leaves the row SALVAGED_KEY empty, in the index or in its backup. Whoever opens that state reconciles it, and in
 * the same group gives the row the state's index. The result depends on the state alone, so a crash only repeats the work. */
#ifndef TIERKV_STATE_MACHINE_RECONCILE_H
#define TIERKV_STATE_MACHINE_RECONCILE_H

#include "state/machine/store.h"

#define SALVAGED_KEY "salvaged"

/* Before the catalog is loaded. `index` is that of the last applied entry. Reads the whole index, changes no user key, and
 * takes no revision. 0 or a TIERS_ code. */
int reconcile_run(struct store *store, uint64_t index);

#endif
