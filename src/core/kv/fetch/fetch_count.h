/* The last step of a fetch that reports how many keys its whole span has. */
#ifndef TIERKV_CORE_KV_FETCH_FETCH_COUNT_H
#define TIERKV_CORE_KV_FETCH_FETCH_COUNT_H

#include "core/kv/step.h"

/* Completes fetch->count, and ends the fetch. fetch->rows must be final, and fetch->count must cover
 * all of the span except fetch->rest. */
enum kv_step fetch_count(struct kv_call *call);

#endif
