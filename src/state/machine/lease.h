/* Leases, and keys with an expiry time. This module reads no clock: the leader decides when a lease
 * or a key expires (replica/lease/leases.c).
 *
 * A lease is a row in TIERS_SPACE_SYSTEM. Its key is "L" and the id, big-endian. Its value has the
 * TTL, the remaining time and the flags, and then the owner's text. Creating or ending a lease
 * takes no revision, unless it deletes keys or the lease is a session.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. *ret_status receives the `status` of struct
 * state_result. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_LEASE_H
#define TIERKV_STATE_MACHINE_LEASE_H

#include "state/command/codec.h"
#include "state/machine/state.h"
#include "state/machine/store.h"
#include "tiers/preload.h"

/* Applies COMMAND_LEASE_SET: creates a lease, unless its id is taken. */
int lease_set(struct store *store, const struct command_op *op, struct state_lease *ret_lease,
              int *ret_status);
/* Ends a lease, and deletes or unlocks as many of its keys as one command may. If keys remain, the
 * lease stays, and *ret_status is STATE_MORE. The status is also STATE_MORE for an ended session
 * that some keys still name as their holder (see session.h). */
int lease_end(struct store *store, uint64_t id, struct state_lease *ret_lease, int *ret_status);
/* Applies one operation of COMMAND_LEASE_LEFT: stores the remaining time of a lease. */
int lease_left(struct store *store, const struct command_op *op, struct state_lease *ret_lease,
               int *ret_status);
/* Applies COMMAND_EXPIRE: deletes each listed key, unless it was rewritten meanwhile. */
int lease_expire(struct store *store, struct command_view *command);

/* Reads a lease, and copies its text to `text`. Returns 0, TIERS_NOT_FOUND, or another TIERS_ code.
 */
int lease_get(struct store *store, uint64_t id, struct state_lease *ret_lease,
              unsigned char text[static COMMAND_LEASE_TEXT_MAX]);
int lease_each(struct store *store, state_lease_visit visit, void *context);
int lease_keys(struct store *store, uint64_t id, state_key_visit visit, void *context);
/* Announces the first `keys_max` rows that lease_keys reads. */
void lease_keys_announce(struct tiers_preload *preload, uint64_t id, uint32_t keys_max);
/* Calls `visit` for at most `n_max` keys that expire by `until_ms`, the earliest first. Also
 * updates store->expires_first_ms. */
int lease_expiring(struct store *store, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context);

#endif
