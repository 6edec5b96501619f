/* The rights that a transaction needs: those of its conditions and of both branches, whichever runs. So a
 * refusal tells nothing about the keys. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_TXN_RIGHTS_H
#define TIERKV_API_NATIVE_TXN_RIGHTS_H

#include "api/native/txn_body.h"
#include "front/request.h"

/* Checks the keys. False: the request was answered. */
bool txn_rights_permit(struct request *request, const struct txn_body *body);
/* Checks the leases of its puts, as lease_check() does. The body must last as long as the pool. */
void txn_rights_check_leases(struct request *request, const struct txn_body *body,
                             void (*allowed)(struct request *request));

#endif
