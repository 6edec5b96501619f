/* Reads the limits that control groups (cgroup v1 and v2) set for this process. Any thread may
 * call.
 *
 * The group of the process and each of its ancestors may have a limit. A container may see only its
 * own subtree of groups. Folders that do not exist are skipped; the topmost folder then holds the
 * container's limit. A file that cannot be read or parsed sets no limit.
 *
 * All paths are below `root`, which is "" except in tests. UINT64_MAX means no limit.
 */
#ifndef TIERKV_BASE_CONTROL_GROUPS_H
#define TIERKV_BASE_CONTROL_GROUPS_H

#include <stddef.h>
#include <stdint.h>

/* Returns the lowest limit among this process's group and its ancestors, for a controller such as
 * "memory". The callback `figure` reads the limit from one group's folder. */
uint64_t control_groups_least(const char *root, const char *controller,
                              uint64_t (*figure)(const char *folder));
/* Reads the file `name` in `folder` into a string. The string is empty if the file cannot be read.
 */
void control_group_text(const char *folder, const char *name, char *ret_text, size_t size);
/* Returns the number at the start of the file `name` in `folder`, or UINT64_MAX if there is none.
 */
uint64_t control_group_number(const char *folder, const char *name);

/* Returns the CPU quota of this process in cores, rounded up. */
uint64_t control_groups_cores(const char *root);

#endif
