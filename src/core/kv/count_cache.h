/* Remembers how many keys a list has left. Each page must tell that number, and counting it anew would make
 * the cost of a list grow with the square of its length. The state at a revision never changes, so a mark
 * never becomes wrong. Each thread has a few marks of its own, and drops the one unused for longest. */
#ifndef TIERKV_CORE_KV_COUNT_CACHE_H
#define TIERKV_CORE_KV_COUNT_CACHE_H

#include "core/kv/span.h"

/* The span had `count` keys at that revision. Replaces the mark with the same revision and end. */
void count_cache_set(uint64_t revision, const struct kv_span *span, uint64_t count);
/* Finds a marked span with the same end that begins no later. *ret_from is valid until count_cache_set(). */
bool count_cache_find(uint64_t revision, const struct kv_span *span, struct kv_bytes *ret_from,
                      uint64_t *ret_count);

#endif
