/* Divides the process's memory among its parts according to the settings (runtime/memory_budget.h),
 * and tunes the allocator. Main thread only. */
#ifndef TIERKV_NODE_MEMORY_MEMORY_H
#define TIERKV_NODE_MEMORY_MEMORY_H

#include "node/memory/hot_cap.h"
#include "runtime/memory_budget.h"
#include "runtime/settings/config.h"

/* Returns the memory budget of the whole process: the setting memory_bytes, or a default derived
 * from the container or machine. */
uint64_t memory_bytes_of(const struct config *config);
/* Returns a budget in which only the parts that the user has set have their sizes. */
struct memory_budget memory_parts_set(const struct config *config);
/* Checks that the memory holds the largest write that the settings allow. Returns 0, or -1 with
 * error_text, which names settings that would hold. */
int memory_check(const struct config *config, unsigned loops, char *error_text,
                 size_t error_text_size);
/* Divides the memory budget when the node starts. Parts whose setting is `auto` share the memory
 * that the others leave. Logs the result, and tunes the allocator. */
void memory_share(const struct config *config, unsigned loops, struct memory_budget *ret_budget);
/* Recomputes the hot tier's share after the settings were reloaded; the other shares stay.
 * Shrinking is always allowed, even if the node still exceeds its budget. Returns 0, or -1 with
 * error_text if a larger hot tier does not fit. *budget is then unchanged. */
int memory_reshare(const struct config *config, unsigned loops, struct memory_budget *budget,
                   char *error_text, size_t error_text_size);
/* Returns the figures by which the memory governor judges a node with this budget. */
struct hot_cap_plan memory_plan_of(const struct config *config, unsigned loops,
                                   const struct memory_budget *budget);

#endif
