/* Lets transactions share the rows of the ranges that they read, through the cache of lists. The
 * functions run as steps of a call (call.h). */
#ifndef TIERKV_CORE_KV_CACHED_ROWS_H
#define TIERKV_CORE_KV_CACHED_ROWS_H

#include "core/kv/step.h"

/* Like fetch_begin(), but takes the rows from the cache, or else offers them to it. That applies to
 * a whole range with its values at the current revision; any other fetch just begins.
 *
 * If the rows came from the cache, sets fetch->is_cached. They have then been reported to the tiers
 * as accesses. */
enum kv_step cached_rows_fetch(struct kv_call *call);

#endif
