/* Transactions: if all guards hold, all changes happen with one revision. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_TXN_H
#define TIERKV_STATE_MACHINE_TXN_H

#include "state/command/codec.h"
#include "state/machine/state.h"
#include "state/machine/store.h"

/* 0, or a TIERS_ code, which is fatal. The result's counts belong to the caller. Request and author
 * are the caller's business. */
int txn_apply(struct store *store, struct command_view command, struct state_result *ret_result);

/* A put of COMMAND_WRITE: the key loses its lease, but a lock on it stays. */
int txn_put_plain(struct store *store, const struct command_op *op);

#endif
