/* Shares the memory of the process by the settings (runtime/memory_budget.h), and tunes the allocator. Main thread. */
#ifndef TIERKV_NODE_MEMORY_H
#define TIERKV_NODE_MEMORY_H

#include "runtime/memory_budget.h"
#include "runtime/settings/config.h"

/* The budget of the whole process. */
uint64_t memory_bytes_of(const struct config *config);
/* At a start. Settings that are left to `auto` share what memory there is. Logs the result, and fits the allocator. */
void memory_share(const struct config *config, unsigned loops, struct memory_budget *ret_budget);
/* After a reload. Only the hot tier changes its share. It may always shrink, even if the node was started with too much.
 * 0, or -1 with error_text: the budget is then unchanged. */
int memory_reshare(const struct config *config, unsigned loops, struct memory_budget *budget,
                   char *error_text, size_t error_text_size);
/* Once a new share is in force. */
void memory_allocator_fit(const struct config *config);

#endif
