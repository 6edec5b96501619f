/* Remembers how many keys a list has left. Each page must tell that number, and counting it anew would make
 * the cost of a list grow with the square of its length. The state at a revision never changes, so a mark
 * never becomes wrong. Each thread has a few marks of its own, and drops the one unused for longest. */
#ifndef TIERKV_API_ETCD_MARKS_H
#define TIERKV_API_ETCD_MARKS_H

#include "api/etcd/span.h"

/* The span had `count` keys at that revision. Replaces the mark with the same revision and end. */
void marks_set(uint64_t revision, const struct span *span, uint64_t count);
/* Finds a marked span with the same end that begins no later. *ret_from is valid until marks_set(). */
bool marks_find(uint64_t revision, const struct span *span, struct etcd_bytes *ret_from,
                uint64_t *ret_count);

#endif
