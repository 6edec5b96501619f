/* Asks the kernel about memory: see memory_available.h.
 *
 * MemAvailable in /proc/meminfo is the limit of the system. /proc/self/cgroup names the control
 * group. This group and each one above it may have a limit. A group can still provide the memory
 * below its limit and the memory that its cached files occupy. A container may see only the groups
 * below its own. Names that do not exist are skipped; the topmost folder then stands for the
 * container.
 *
 * A file that cannot be read or understood sets no limit. */
#include "reader/memory_available.h"

#include "base/file.h"
#include "base/number.h"
#include "tiers/tiers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES 1024
/* memory.stat is the longest file, with some fifty lines. */
#define TEXT_BYTES 8192

/* The folders and file names of each version of control groups. */
struct hierarchy {
    const char *folder;
    const char *limit;
    const char *usage;
    const char *file_active; /* In memory.stat */
    const char *file_inactive;
};

static const struct hierarchy unified = {"/sys/fs/cgroup", "memory.max", "memory.current",
                                         "active_file", "inactive_file"};
static const struct hierarchy unified_beside_v1 = {
    "/sys/fs/cgroup/unified", "memory.max", "memory.current", "active_file", "inactive_file"};
static const struct hierarchy memory_v1 = {"/sys/fs/cgroup/memory", "memory.limit_in_bytes",
                                           "memory.usage_in_bytes", "total_active_file",
                                           "total_inactive_file"};

static bool text_read(const char *path, char text[TEXT_BYTES])
{
    return file_load(AT_FDCWD, path, text, TEXT_BYTES) > 0;
}

/* The number after `name` at the start of a line. */
static bool field_find(const char *text, const char *name, uint64_t *ret_value)
{
    size_t len = strlen(name);
    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, len) == 0 && (line[len] == ' ' || line[len] == ':')) {
            return sscanf(line + len + 1, "%" SCNu64, ret_value) == 1;
        }
    }
    return false;
}

/* Reads a file with one number. "max" means no limit and counts as no number. */
static bool number_read(const char *folder, const char *name, uint64_t *ret_value)
{
    char path[PATH_BYTES];
    char text[TEXT_BYTES];
    return snprintf(path, sizeof(path), "%s/%s", folder, name) < (int)sizeof(path) &&
           text_read(path, text) && sscanf(text, "%" SCNu64, ret_value) == 1;
}

/* A figure of one control group. */
typedef uint64_t (*group_figure)(const struct hierarchy *hierarchy, const char *folder);

static uint64_t group_limit(const struct hierarchy *hierarchy, const char *folder)
{
    uint64_t limit;
    return number_read(folder, hierarchy->limit, &limit) ? limit : UINT64_MAX;
}

/* The memory that one group can still provide. */
static uint64_t group_available(const struct hierarchy *hierarchy, const char *folder)
{
    uint64_t limit;
    uint64_t usage;
    if (!number_read(folder, hierarchy->limit, &limit) ||
        !number_read(folder, hierarchy->usage, &usage)) {
        return UINT64_MAX;
    }
    char path[PATH_BYTES];
    char text[TEXT_BYTES];
    uint64_t active = 0;
    uint64_t inactive = 0;
    if (snprintf(path, sizeof(path), "%s/memory.stat", folder) < (int)sizeof(path) &&
        text_read(path, text)) {
        (void)field_find(text, hierarchy->file_active, &active);
        (void)field_find(text, hierarchy->file_inactive, &inactive);
    }
    uint64_t files = active + inactive;
    uint64_t others = usage > files ? usage - files : 0;
    return limit > others ? limit - others : 0;
}

/* The lowest figure of a group and all groups above it, up to the folder of the hierarchy. Shortens
 * `folder`. */
static uint64_t groups_least(const struct hierarchy *hierarchy, group_figure figure, char *folder,
                             size_t top_len)
{
    uint64_t found = UINT64_MAX;
    for (;;) {
        found = number_least(found, figure(hierarchy, folder));
        char *slash = strrchr(folder, '/');
        if (slash == NULL || (size_t)(slash - folder) < top_len) {
            return found;
        }
        *slash = '\0';
    }
}

static uint64_t hierarchy_least(const char *root, const struct hierarchy *hierarchy,
                                group_figure figure, const char *group)
{
    char folder[PATH_BYTES];
    int top_len = snprintf(folder, sizeof(folder), "%s%s", root, hierarchy->folder);
    int len = snprintf(folder, sizeof(folder), "%s%s%s", root, hierarchy->folder,
                       strcmp(group, "/") == 0 ? "" : group);
    return len < (int)sizeof(folder) ? groups_least(hierarchy, figure, folder, (size_t)top_len)
                                     : UINT64_MAX;
}

/* Handles one line of /proc/self/cgroup: "ID:CONTROLLERS:GROUP". Version 2 names no controllers. */
static uint64_t line_least(const char *root, group_figure figure, const char *line)
{
    const char *controllers = strchr(line, ':');
    const char *group = controllers != NULL ? strchr(controllers + 1, ':') : NULL;
    if (group == NULL) {
        return UINT64_MAX;
    }
    if (strncmp(controllers, "::", 2) == 0) {
        return number_least(hierarchy_least(root, &unified, figure, group + 1),
                            hierarchy_least(root, &unified_beside_v1, figure, group + 1));
    }
    return strncmp(controllers, ":memory:", 8) == 0
               ? hierarchy_least(root, &memory_v1, figure, group + 1)
               : UINT64_MAX;
}

/* The lowest figure of all control groups of the process. */
static uint64_t process_least(const char *root, group_figure figure)
{
    char path[PATH_BYTES];
    char text[TEXT_BYTES];
    uint64_t found = UINT64_MAX;
    if (snprintf(path, sizeof(path), "%s/proc/self/cgroup", root) < (int)sizeof(path) &&
        text_read(path, text)) {
        char *rest = NULL;
        for (const char *line = strtok_r(text, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            found = number_least(found, line_least(root, figure, line));
        }
    }
    return found;
}

static uint64_t machine_figure(const char *root, const char *name)
{
    char path[PATH_BYTES];
    char text[TEXT_BYTES];
    uint64_t kib;
    return snprintf(path, sizeof(path), "%s/proc/meminfo", root) < (int)sizeof(path) &&
                   text_read(path, text) && field_find(text, name, &kib)
               ? kib * 1024
               : UINT64_MAX;
}

uint64_t memory_available_below(const char *root)
{
    return number_least(machine_figure(root, "MemAvailable"), process_least(root, group_available));
}

uint64_t memory_available_bytes(void)
{
    return memory_available_below("");
}

void memory_limits_below(const char *root, uint64_t *ret_groups_bytes, uint64_t *ret_machine_bytes)
{
    *ret_groups_bytes = process_least(root, group_limit);
    *ret_machine_bytes = machine_figure(root, "MemTotal");
}

void tiers_memory_limits(uint64_t *ret_container_bytes, uint64_t *ret_machine_bytes)
{
    memory_limits_below("", ret_container_bytes, ret_machine_bytes);
}
