/* Runs a fetch whose `search` has a limit. */
#ifndef TIERKV_CORE_KV_FETCH_FETCH_SEARCH_H
#define TIERKV_CORE_KV_FETCH_FETCH_SEARCH_H

#include "core/kv/step.h"

/* Continues after fetch_begin() has chosen the revision, and has set fetch->rest to the span. */
enum kv_step fetch_search(struct kv_call *call);

#endif
