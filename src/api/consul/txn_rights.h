/* The rights that the operations of a transaction need. Runs on the loop's thread. */
#ifndef TIERKV_API_CONSUL_TXN_RIGHTS_H
#define TIERKV_API_CONSUL_TXN_RIGHTS_H

#include "api/consul/txn_state.h"
#include "front/request.h"

/* Before anything is read. Marks the keys that the caller may not read. False: the request was answered. */
bool txn_may(struct request *request, struct txn_state *state);
/* Checks the sessions of its locks, as lease_check() does. */
void txn_sessions_check(struct request *request, const struct txn_ops *body,
                        void (*allowed)(struct request *request));
/* Once the keys are read: a lock writes the value, so a key that holds data needs RIGHT_WRITE, too. False as
 * above. */
bool txn_may_lock(struct request *request, const struct txn_state *state);

#endif
