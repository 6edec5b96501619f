/* Which cold segments to merge by key, so that neighbouring keys come together. Pure.
 *
 * The plan sees the locations of all cold values in key order. It divides them into *stretches* of the size of a
 * large folder, and counts the seeks that each would take. Segments that cause many seeks for their size form
 * *groups*. Merging a group leaves one seek for each stretch that it touches. */
#ifndef TIERS_MOVER_COMPACT_PLAN_H
#define TIERS_MOVER_COMPACT_PLAN_H

#include "warm/warm.h"

struct compact_plan;

/* `segments` ascend by id. NULL: out of memory. */
struct compact_plan *compact_plan_new(const struct warm_segment *segments, size_t n);
void compact_plan_free(struct compact_plan *plan); /* NULL is ignored */

/* Takes the next location. Ignores one outside the segments. */
void compact_plan_see(struct compact_plan *plan, const struct cold_location *location);
/* After the last location. Chooses the next group, for a merge with so much memory and room on the disk. Returns
 * its live bytes; 0: there is none. */
uint64_t compact_plan_next(struct compact_plan *plan, uint64_t memory_bytes, uint64_t room_bytes);

/* Whether the segment belongs to the present group. `or_later`: or may belong to a later one. */
bool compact_plan_has(const struct compact_plan *plan, uint64_t id, bool or_later);
/* Takes the segment out of its group. */
void compact_plan_drop(struct compact_plan *plan, uint64_t id);

#endif
