/* Chooses the leases that end when a new cluster begins with the data of an old one.
 *
 * The old cluster may have gone on after that data. It may have ended a lease, passed a lock to
 * another holder, or given a lease a further key. If the lease lived on, a former holder would have
 * its lock back, and a later holder would never learn that it has lost its own. So leases are
 * *outdated*, and their owners must begin again. Two kinds are not:
 *
 * - The timer of a health check has no owner.
 * - A long lease whose keys include no lock is a retention time. Its owner may be gone, and nobody
 *   would write the keys again. A Consul session and a lease without keys never count as such.
 */
#ifndef TIERKV_STATE_MACHINE_OUTDATED_LEASES_H
#define TIERKV_STATE_MACHINE_OUTDATED_LEASES_H

#include "state/machine/store.h"

/* Appends the encoded id of each outdated lease to `ids`, which the caller frees even after a
 * failure. Reads all leases, and changes nothing. Returns 0 or a TIERS_ code. */
int outdated_leases_find(struct store *store, struct store_keys *ids);

#endif
