/* Finds the revision that a time or an age stands for: the last one that the store had made by
 * then. It is 0 for a time before the store's first write. The cluster's clock decides, and the
 * history of any member may answer. */
#ifndef TIERKV_CORE_KV_WHEN_H
#define TIERKV_CORE_KV_WHEN_H

#include "base/when.h"
#include "core/kv/call.h"

/* Starts a call like the functions of kv.h, at the read level in call->freshness. It stores the
 * revision in call->revision; a WHEN_REVISION stands for itself. Borrows `when` as call->context.
 * Errors: KV_FUTURE_TIME, KV_FORGOTTEN_TIME, KV_AMBIGUOUS_TIME, KV_AMBIGUOUS_AGE and KV_REPLICA. */
void kv_when(struct kv_call *call, struct when *when);

#endif
