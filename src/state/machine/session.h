/* The features that a session (COMMAND_LEASE_SESSION) has beyond a plain lease.
 *
 * When a session ends, the keys that it has locked are free at once, but their records still name
 * the session. The state machine reads no user values, so it cannot rewrite these records. It lists
 * each such key as an *orphan*, and the leader rewrites it later (replica/lease/session_orphans.h).
 * Any write of the key removes it from that list.
 *
 * A session may also have a *lock delay*: a period after its end in which nobody can lock its keys,
 * even if they were deleted. The delay is measured by the times in the commands.
 *
 * The rows in TIERS_SPACE_SYSTEM are:
 *
 *   key                                   value      purpose
 *   "O", lease, XXH3-128 of the key       the key    an orphan
 *   "D", 0, XXH3-128 of the key           end time   finds the lock delay of a key
 *   "D", end time, XXH3-128 of the key    the key    finds the lock delays that have expired
 *
 * Functions return 0 or a TIERS_ code, which is fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_SESSION_H
#define TIERKV_STATE_MACHINE_SESSION_H

#include "state/machine/store.h"

int session_has_orphans(const struct store *store, uint64_t lease, bool *ret_has);
/* Calls `visit` for the rows of orphans, as tiers_scan does. Starts at the row key `from`, or at
 * the first row if `from` is NULL. */
int session_orphan_rows(struct tiers *tiers, const unsigned char from[STORE_ROW_KEY_BYTES],
                        int (*visit)(void *context, const struct tiers_row *row), void *context);
void session_orphan_rows_announce(struct tiers_preload *preload,
                                  const unsigned char from[STORE_ROW_KEY_BYTES], uint32_t rows_max);

int session_delay_begin(struct store *store, const void *key, size_t key_len, uint64_t delay_ms);
int session_is_delayed(const struct store *store, const void *key, size_t key_len,
                       bool *ret_delayed);
/* Removes expired lock delays: at most COMMAND_RANGE_KEYS_MAX, which is the most that one command
 * can create. */
int session_delays_sweep(struct store *store);

#endif
