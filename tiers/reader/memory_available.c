/* Finds out how much memory this process can use for the page cache (memory_available.h).
 *
 * The system's limit is MemAvailable in /proc/meminfo. A control group (cgroup) can provide its
 * unused memory, plus the memory that its cached files occupy. Versions 1 and 2 of control groups
 * use different file names.
 */
#include "reader/memory_available.h"

#include "base/control_groups.h"
#include "base/number.h"
#include "tiers/tiers.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Size of the buffer for one kernel file. The longest is memory.stat, with about fifty lines. */
#define TEXT_BYTES 8192

/* Parses the number in the line of `text` that begins with `name`. Returns false if there is none.
 */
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

/* Returns the lowest memory limit of a control group, or UINT64_MAX. memory.high counts as a limit
 * too: above it the kernel kills nothing, but throttles the process almost to a halt. */
static uint64_t group_limit(const char *folder)
{
    return number_min(number_min(control_group_number(folder, "memory.max"),
                                 control_group_number(folder, "memory.high")),
                      control_group_number(folder, "memory.limit_in_bytes"));
}

/* Returns a control group's limit minus the memory that it uses for anything but cached files.
 * Returns UINT64_MAX if that is unknown. */
static uint64_t group_available(const char *folder)
{
    const uint64_t limit = group_limit(folder);
    if (limit == UINT64_MAX) {
        return UINT64_MAX;
    }
    uint64_t usage = control_group_number(folder, "memory.current");
    const bool is_v1 = usage == UINT64_MAX;
    if (is_v1) {
        usage = control_group_number(folder, "memory.usage_in_bytes");
    }
    if (usage == UINT64_MAX) {
        return UINT64_MAX;
    }
    char text[TEXT_BYTES];
    uint64_t active = 0;
    uint64_t inactive = 0;
    control_group_text(folder, "memory.stat", text, sizeof(text));
    (void)field_find(text, is_v1 ? "total_active_file" : "active_file", &active);
    (void)field_find(text, is_v1 ? "total_inactive_file" : "inactive_file", &inactive);
    uint64_t files = active + inactive;
    uint64_t others = usage > files ? usage - files : 0;
    return limit > others ? limit - others : 0;
}

static uint64_t meminfo_bytes(const char *root, const char *name)
{
    char text[TEXT_BYTES];
    uint64_t kib;
    control_group_text(root, "proc/meminfo", text, sizeof(text));
    return field_find(text, name, &kib) ? kib * 1024 : UINT64_MAX;
}

uint64_t memory_available_below(const char *root)
{
    return number_min(meminfo_bytes(root, "MemAvailable"),
                      control_groups_least(root, "memory", group_available));
}

uint64_t memory_available_bytes(void)
{
    return memory_available_below("");
}

void memory_limits_below(const char *root, uint64_t *ret_groups_bytes, uint64_t *ret_machine_bytes)
{
    *ret_groups_bytes = control_groups_least(root, "memory", group_limit);
    *ret_machine_bytes = meminfo_bytes(root, "MemTotal");
}

void tiers_memory_limits(uint64_t *ret_container_bytes, uint64_t *ret_machine_bytes)
{
    memory_limits_below("", ret_container_bytes, ret_machine_bytes);
}
