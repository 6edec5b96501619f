/* See rot.h. */
#include "chaos/rot.h"

#include "chaos/disks.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"
#include "lib/healing.h"
#include "lib/temp_folder.h"

#include <string.h>

#define PLACES_MAX 8

static bool must_heal(enum damage_kind kind)
{
    return kind == DAMAGE_WARM || kind == DAMAGE_SEGMENTS || kind == DAMAGE_HISTORY ||
           kind == DAMAGE_HEAT;
}

void rot_damage(size_t node, enum damage_kind kind, struct random *random)
{
    char data[TEMP_FOLDER_PATH_BYTES + 64], cold[TEMP_FOLDER_PATH_BYTES + 64], name[64];
    const struct damage_node files = {data, cold, node_pid(node)};
    struct excuse excuse = {0};
    size_t n_hits = 0;

    snprintf(data, sizeof(data), "%s/node", disk_folder(disk_of(node, DISK_DATA)));
    snprintf(cold, sizeof(cold), "%s/node", disk_folder(disk_of(node, DISK_COLD)));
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

static bool has_healed(size_t node, struct healing *healing)
{
    node_start(node);
    const char *metrics = node_is_ready(node) ? node_metrics(node) : NULL;
    return metrics != NULL && healing_is_done(healing, metrics);
}

void rot_expect_healed(size_t node, enum damage_kind kind)
{
    struct healing healing = {.awaited = "/readyz"};

    if (must_heal(kind)) {
        NODES_UNTIL(has_healed(node, &healing), "n%zu heals its %s: see %s", node,
                    damage_kind_name(kind), healing.awaited != NULL ? healing.awaited : "/readyz");
        node_excuse(node, &(struct excuse){0});
    } else {
        const uint64_t index = node_metric(nodes_leader(), "tierkv_raft_commit_index");
        node_start(node);
        NODES_UNTIL(
            node_pid(node) == 0 ||
                (node_is_ready(node) && node_metric(node, "tierkv_raft_applied_index") >= index),
            "n%zu works or ends with damage in its %s", node, damage_kind_name(kind));
        node_excuse(node, &(struct excuse){0});
        if (node_pid(node) == 0) {
            report_count(SECTION_JUDGED, "refusals to start with a damaged file", 1);
            node_replace(node);
        }
    }
    nodes_admin()->node = node;
    ballast_read_stale(nodes_admin());
}
