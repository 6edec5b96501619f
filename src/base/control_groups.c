/* Reads the cgroup limits of this process from /proc and /sys. See control_groups.h. */
#include "base/control_groups.h"

#include "base/file.h"
#include "base/number.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES    1024
#define GROUPS_BYTES  8192
#define NUMBERS_BYTES 64

void control_group_text(const char *folder, const char *name, char *ret_text, size_t size)
{
    char path[PATH_BYTES];
    if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path) ||
        file_load(AT_FDCWD, path, ret_text, size) <= 0) {
        *ret_text = '\0';
    }
}

/* Parses a limit. Returns UINT64_MAX for no limit, which the kernel writes as "max" or "-1". */
static uint64_t limit_parse(const char *text)
{
    return *text >= '0' && *text <= '9' ? strtoull(text, NULL, 10) : UINT64_MAX;
}

uint64_t control_group_number(const char *folder, const char *name)
{
    char text[NUMBERS_BYTES];
    control_group_text(folder, name, text, sizeof(text));
    return limit_parse(text);
}

/* Calls `figure`, which reads one limit from a cgroup's folder, for `group` and each of its
 * ancestors. Returns the lowest limit. */
static uint64_t hierarchy_least(const char *root, const char *hierarchy, const char *group,
                                uint64_t (*figure)(const char *folder))
{
    char folder[PATH_BYTES];
    uint64_t found = UINT64_MAX;
    group += strcmp(group, "/") == 0;
    const int len =
        snprintf(folder, sizeof(folder), "%s/sys/fs/cgroup/%s%s", root, hierarchy, group);
    if (len >= (int)sizeof(folder)) {
        return found;
    }
    char *below_top = folder + len - strlen(group);
    for (char *end = folder + len; end != NULL; end = strrchr(below_top, '/')) {
        *end = '\0';
        found = number_min(found, figure(folder));
    }
    return found;
}

/* Finds the groups of this process in /proc/self/cgroup, whose lines are "ID:CONTROLLERS:GROUP".
 * For cgroup v2, CONTROLLERS is empty. Controllers of v1 may share a folder, such as "cpu,cpuacct";
 * each controller's name is then a symbolic link to that folder. */
uint64_t control_groups_least(const char *root, const char *controller,
                              uint64_t (*figure)(const char *folder))
{
    char text[GROUPS_BYTES];
    uint64_t found = UINT64_MAX;
    control_group_text(root, "proc/self/cgroup", text, sizeof(text));
    for (char *lines = text; lines != NULL;) {
        char *group = strsep(&lines, "\n");
        (void)strsep(&group, ":");
        for (char *names = strsep(&group, ":"); names != NULL && group != NULL;) {
            const char *name = strsep(&names, ",");
            if (*name == '\0' || strcmp(name, controller) == 0) {
                found = number_min(found, hierarchy_least(root, name, group, figure));
            }
            if (*name == '\0') {
                /* On a system that also has cgroup v1, v2 is mounted in the folder "unified". */
                found = number_min(found, hierarchy_least(root, "unified", group, figure));
            }
        }
    }
    return found;
}

/* Returns the CPU quota of one group in cores, rounded up, or UINT64_MAX for no limit. cgroup v2
 * has "QUOTA PERIOD" in cpu.max; v1 has a file for each number. */
static uint64_t group_cores(const char *folder)
{
    char text[NUMBERS_BYTES];
    control_group_text(folder, "cpu.max", text, sizeof(text));
    const char *space = strchr(text, ' ');
    uint64_t quota_us, period_us;
    if (space != NULL) {
        quota_us = limit_parse(text);
        period_us = limit_parse(space + 1);
    } else {
        quota_us = control_group_number(folder, "cpu.cfs_quota_us");
        period_us = control_group_number(folder, "cpu.cfs_period_us");
    }
    if (quota_us == 0 || quota_us == UINT64_MAX || period_us == 0 || period_us == UINT64_MAX) {
        return UINT64_MAX;
    }
    return (quota_us - 1) / period_us + 1;
}

uint64_t control_groups_cores(const char *root)
{
    return control_groups_least(root, "cpu", group_cores);
}
