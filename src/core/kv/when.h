/* Finds the revision that a time or an age stands for: the last one that the store had made by
 * then. It is 0 for a time before the store's first write. The cluster's clock decides, and the
 * history of any member may answer. */
#ifndef TIERKV_CORE_KV_WHEN_H
#define TIERKV_CORE_KV_WHEN_H

#include "base/when.h"
#include "core/kv/call.h"

/* Starts a call like the functions of kv.h, at the read level in call->freshness. It stores the
 * revision in call->revision; a WHEN_REVISION stands for itself. Borrows `when` as call->context.
 * The errors are those of kv_when_take(). */
void kv_when(struct kv_call *call, struct when *when);

/* A step for other calls, after kv_fresh() or kv_confirm(): asks for a time or an age, and
 * continues with `replied`. */
enum kv_step kv_when_ask(struct kv_call *call, struct when when, kv_resume *replied);
/* Takes the answer in `replied`. Returns false and sets call->error if there is no revision:
 * KV_FUTURE_TIME, KV_FORGOTTEN_TIME, KV_AMBIGUOUS_TIME, or KV_REPLICA. */
bool kv_when_take(struct kv_call *call, uint64_t *ret_revision);

#endif
