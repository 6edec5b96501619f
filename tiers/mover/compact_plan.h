/* Plans which cold segments to merge by key, so that neighbouring keys lie together on the disk.
 * Does no I/O.
 *
 * The caller passes in the locations of all cold values, in key order. The plan divides them into
 * *stretches* of a few megabytes, like a large folder, and counts the seeks that reading each
 * stretch would take. Segments that cause many seeks for their size form *groups*. Merging a group
 * leaves one seek for each stretch that it touches.
 */
#ifndef TIERS_MOVER_COMPACT_PLAN_H
#define TIERS_MOVER_COMPACT_PLAN_H

#include "warm/warm.h"

struct compact_plan;

/* Creates an empty plan for `segments`, which must be sorted by id. Returns NULL if out of memory.
 */
struct compact_plan *compact_plan_new(const struct warm_segment *segments, size_t n);
void compact_plan_free(struct compact_plan *plan); /* `plan` may be NULL */

/* Adds the location of the next cold value in key order. Ignores a location outside the plan's
 * segments. */
void compact_plan_see(struct compact_plan *plan, const struct cold_location *location,
                      size_t value_len);
/* Chooses the next group, for a merge that may use `memory_bytes` of memory and `room_bytes` of
 * disk space. Returns the group's live bytes, or 0 if no group is left. Call it only after the last
 * compact_plan_see. */
uint64_t compact_plan_next(struct compact_plan *plan, uint64_t memory_bytes, uint64_t room_bytes);

/* Whether the segment belongs to the current group. With `or_later`, also true if it may belong to
 * a later group. */
bool compact_plan_has(const struct compact_plan *plan, uint64_t id, bool or_later);
/* Takes the segment out of its group. */
void compact_plan_drop(struct compact_plan *plan, uint64_t id);

#endif
