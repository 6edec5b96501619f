/* See rot.h. */
#include "chaos/rot.h"

#include "chaos/disks.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"
#include "lib/healing.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "log/format.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PLACES_MAX 8

static bool must_heal(enum damage_kind kind)
{
    return kind == DAMAGE_WARM || kind == DAMAGE_SEGMENTS || kind == DAMAGE_HISTORY ||
           kind == DAMAGE_HEAT;
}

/* Valid until the next call. */
static struct damage_node files_of(size_t node)
{
    static char data[TEMP_FOLDER_PATH_BYTES + 64], cold[TEMP_FOLDER_PATH_BYTES + 64];

    snprintf(data, sizeof(data), "%s/node", disk_folder(disk_of(node, DISK_DATA)));
    snprintf(cold, sizeof(cold), "%s/node", disk_folder(disk_of(node, DISK_COLD)));
    return (struct damage_node){data, cold, node_pid(node)};
}

void rot_damage(size_t node, enum damage_kind kind, struct random *random)
{
    char name[64];
    const struct damage_node files = files_of(node);
    struct excuse excuse = {0};
    size_t n_hits = 0;

    snprintf(name, sizeof(name), "damaged places: %s", damage_kind_name(kind));
    for (uint64_t n = must_heal(kind) ? 1 + random_below(random, PLACES_MAX) : 1; n > 0; n--) {
        const enum damage_way way = random_below(random, 2) == 0 ? DAMAGE_FLIP : DAMAGE_ZERO;
        const char *verb = way == DAMAGE_FLIP ? "flipped" : "zeroed";
        struct damage_spot spot;
        if (kind == DAMAGE_WARM && random_below(random, PLACES_MAX) == 0) {
            const size_t hits = damage_index(files, way, random);
            report_note("%s: %zu index block of n%zu", verb, hits, node);
            n_hits += hits;
        } else if (damage_anywhere(files, kind, way, random, &spot) > 0) {
            report_note("%s: byte %zu of %s", verb, spot.offset, spot.path);
            n_hits++;
            if (!must_heal(kind)) {
                /* Of two owner files that disagree, a node cannot tell which is the damaged one. */
                snprintf(excuse.refused_path, sizeof(excuse.refused_path), "%s",
                         kind == DAMAGE_OWNERS ? strrchr(spot.path, '/') + 1 : spot.path);
            }
        }
    }
    report_count(SECTION_JUDGED, name, n_hits);
    excuse.crashing_pid = n_hits > 0 && kind == DAMAGE_WARM ? files.pid : 0;
    excuse.allows_gap = n_hits > 0 && (kind == DAMAGE_HISTORY || kind == DAMAGE_LOG);
    node_excuse(node, &excuse);
}

void rot_damage_index(size_t node, struct random *random)
{
    const size_t hits = damage_index(files_of(node), DAMAGE_FLIP, random);

    report_note("flipped: %zu index block of n%zu", hits, node);
    report_count(SECTION_JUDGED, "damaged places: warm index", hits);
}

struct entry_place {
    const char *path; /* NULL: none yet */
    size_t offset, bytes;
    uint64_t index;
};

/* Leaves *last as it is if the segment has no entry. */
static void last_entry_find(const char *path, struct entry_place *last)
{
    const uint64_t segment = strtoull(strrchr(path, '/') + 1, NULL, 10);
    size_t size, needed;
    char *bytes = whole_file_read(path, &size);
    struct log_group group;

    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        if (log_group_decode(segment, bytes + at, size - at, &group, &needed)) {
            *last =
                (struct entry_place){path, at, LOG_HEADER_BYTES + group.entry.bytes, group.index};
        }
    }
    free(bytes);
}

void rot_damage_last_entry(size_t node, struct random *random)
{
    glob_t files = damage_files(files_of(node), DAMAGE_LOG);
    struct entry_place last = {0};

    for (size_t i = files.gl_pathc; i > 0 && last.path == NULL; i--) {
        last_entry_find(files.gl_pathv[i - 1], &last);
    }
    if (last.path != NULL) {
        const size_t offset = last.offset + random_below(random, last.bytes);
        report_note("flipped: byte %zu of %s, in entry %" PRIu64, offset, last.path, last.index);
        report_count(SECTION_JUDGED, "damaged places: last entry",
                     damage_place(last.path, offset, DAMAGE_FLIP));
        node_excuse(node, &(struct excuse){.allows_gap = true});
    }
    globfree(&files);
}

static bool has_healed(size_t node, struct healing *healing)
{
    node_start(node);
    const char *metrics = node_is_ready(node) ? node_metrics(node) : NULL;
    return metrics != NULL && healing_is_done(healing, metrics);
}

static void values_read(size_t node)
{
    nodes_admin()->node = node;
    ballast_read_stale(nodes_admin());
}

void rot_expect_whole(size_t node, const char *fault)
{
    struct healing healing = {.awaited = "/readyz"};

    NODES_UNTIL(has_healed(node, &healing), "n%zu heals its %s: see %s", node, fault,
                healing.awaited != NULL ? healing.awaited : "/readyz");
    node_excuse(node, &(struct excuse){0});
    values_read(node);
}

void rot_expect_working_or_replace(size_t node, const char *fault)
{
    const uint64_t index = node_metric(nodes_leader(), "tierkv_raft_commit_index");

    node_start(node);
    NODES_UNTIL(node_pid(node) == 0 || (node_is_ready(node) &&
                                        node_metric(node, "tierkv_raft_applied_index") >= index),
                "n%zu works or ends with damage in its %s", node, fault);
    node_excuse(node, &(struct excuse){0});
    if (node_pid(node) == 0) {
        report_count(SECTION_JUDGED, "refusals to start with a damaged file", 1);
        node_replace(node);
    }
    values_read(node);
}

void rot_expect_healed(size_t node, enum damage_kind kind)
{
    (must_heal(kind) ? rot_expect_whole : rot_expect_working_or_replace)(node,
                                                                         damage_kind_name(kind));
}
