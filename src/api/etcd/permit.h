/* Whether the caller of a call may touch these keys, and etcd's words if not. The row of the method was checked
 * before: see rights.h. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_PERMIT_H
#define TIERKV_API_ETCD_PERMIT_H

#include "api/etcd/call.h"
#include "front/caller.h"

/* Whether the caller has one of these rights on the whole scope. False: the call has failed, and its next step
 * is STEP_DONE. */
bool permit(struct call *call, unsigned rights, struct scope scope);
bool permit_span(struct call *call, unsigned rights, const struct span *span);
/* Whether the caller may do everything. Nothing fails. */
bool permit_is_admin(const struct call *call);

enum etcd_error permit_error(struct loop *loop, const struct caller *caller, enum verdict verdict);
/* Whether this is an error of permit_error(). */
bool permit_is_refusal(enum etcd_error error);

#endif
