/* What a session has beyond other leases: see COMMAND_LEASE_SESSION.
 *
 * A key that outlives the session that held it is free at once, but its record still names the session.
 * Applying reads no value, so it cannot write the key anew. The key becomes an *orphan*, and the leader writes
 * it (replica/lease/session_orphans.h). Any write of the key ends that.
 *
 * Nobody acquires a key during its *lock delay*, whether the key stays or not. The delay is measured by the times
 * in the commands. The rows, as in store.h:
 *
 *   "O", lease, XXH3-128 of the key      an orphan; the value is the key
 *   "D", 0, XXH3-128 of the key          a lock delay; the value is its end
 *   "D", its end, XXH3-128 of the key    the same delay, to remove it when it is over; the value is the key
 *
 * Functions return 0 or a TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_SESSION_H
#define TIERKV_STATE_MACHINE_SESSION_H

#include "state/machine/store.h"

int session_orphan_add(struct store *store, uint64_t lease, const void *key, size_t key_len);
int session_has_orphans(const struct store *store, uint64_t lease, bool *ret_has);
/* Calls `visit` for the rows of orphans from that row on, as tiers_scan does. NULL: from the first. */
int session_orphan_rows(struct tiers *tiers, const unsigned char from[STORE_ROW_KEY_BYTES],
                        int (*visit)(void *context, const struct tiers_row *row), void *context);
void session_orphan_rows_announce(struct tiers_preload *preload,
                                  const unsigned char from[STORE_ROW_KEY_BYTES], uint32_t rows_max);

int session_delay_begin(struct store *store, const void *key, size_t key_len, uint64_t delay_ms);
int session_is_delayed(const struct store *store, const void *key, size_t key_len,
                       bool *ret_delayed);
/* Removes delays that are over, as many as one command can begin. */
int session_delays_sweep(struct store *store);

#endif
