/* Leases, and keys that end. A lease is a row in TIERS_SPACE_SYSTEM: its key is "L" and the id,
 * big-endian. The value is struct lease_row, then the owner's text. No clock: the leader says when
 * a lease or a key is over (replica/lease/leases.c). Leases take no revision; the end of their keys does,
 * and so do sessions.
 * Raft loop. */
#ifndef TIERKV_STATE_MACHINE_LEASE_H
#define TIERKV_STATE_MACHINE_LEASE_H

#include "state/command/codec.h"
#include "state/machine/state.h"
#include "state/machine/store.h"

/* Functions return 0 or a TIERS_ code, which is fatal. *ret_status as in struct state_result. */
int lease_set(struct store *store, const struct command_op *op, struct state_lease *ret_lease,
              int *ret_status);
/* Ends the lease and its keys, as many as one command may delete. If there are more, the lease stays,
 * and *ret_status is STATE_MORE. So it is for a session that is over, but still has orphans. */
int lease_end(struct store *store, uint64_t id, struct state_lease *ret_lease, int *ret_status);
int lease_left(struct store *store, const struct command_op *op, struct state_lease *ret_lease,
               int *ret_status);
int lease_expire(struct store *store, struct command_view *command);

/* 0, or TIERS_NOT_FOUND, or another TIERS_ code. The lease's text is copied to `text`. */
int lease_get(struct store *store, uint64_t id, struct state_lease *ret_lease,
              unsigned char text[static COMMAND_LEASE_TEXT_MAX]);
int lease_each(struct store *store, state_lease_visit visit, void *context);
int lease_keys(struct store *store, uint64_t id, state_key_visit visit, void *context);
int lease_expiring(struct store *store, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context);

#endif
