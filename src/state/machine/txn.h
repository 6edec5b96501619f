/* Transactions: if all their conditions (guards) hold, all their changes are applied with one
 * revision. Runs on the Raft loop. */
#ifndef TIERKV_STATE_MACHINE_TXN_H
#define TIERKV_STATE_MACHINE_TXN_H

#include "state/command/codec.h"
#include "state/machine/state.h"
#include "state/machine/store.h"

/* Applies a COMMAND_TXN. Ignores its request id, author and note, which the caller handles. The
 * caller frees ret_result->counts. Returns 0 or a TIERS_ code, which is fatal. */
int txn_apply(struct store *store, struct command_view command, struct state_result *ret_result);

/* Applies a put, lock or unlock without any check. After a plain put, a lock on the key stays. The
 * key loses its lease, unless that lease holds the lock. */
int txn_put(struct store *store, const struct command_op *op);

#endif
