/* The limits that control groups of version 1 and 2 set for this process. Any thread.
 *
 * The group of the process and each one above it may have a limit. A container may see only the groups below its own.
 * Names that do not exist are skipped; the topmost folder then stands for the container. A file that cannot be read or
 * understood sets no limit.
 *
 * All paths are below `root`, which is "" except in tests. UINT64_MAX means no limit. */
#ifndef TIERKV_BASE_CONTROL_GROUPS_H
#define TIERKV_BASE_CONTROL_GROUPS_H

#include <stddef.h>
#include <stdint.h>

/* The lowest figure of the groups of a controller, such as "memory". `figure` gets the folder of each group. */
uint64_t control_groups_least(const char *root, const char *controller,
                              uint64_t (*figure)(const char *folder));
/* The text of a file. Empty if it cannot be read. */
void control_group_text(const char *folder, const char *name, char *ret_text, size_t size);
/* The number at the start of a file. */
uint64_t control_group_number(const char *folder, const char *name);

/* The CPU quota in cores, rounded up. */
uint64_t control_groups_cores(const char *root);

#endif
