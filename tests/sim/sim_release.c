/* See sim_release.h. */
#include "sim/sim_release.h"

#include "base/cluster_version_table.h"
#include "sim/sim_world.h"
#include "state/command/codec.h"
#include "state/command/compression.h"

#include <assert.h>

#define MIXED_ONE_OF 3

void sim_release_mix(struct sim_world *world, size_t n)
{
    if (random_below(&world->random, MIXED_ONE_OF) > 0) {
        return;
    }
    /* The founder is old, because no old node can join a cluster that this program has founded. */
    for (size_t i = 0; i < n; i++) {
        world->nodes[i]->old = i == 0 || random_below(&world->random, 2) == 0;
        world->nodes[i]->upgrade_ms =
            world->now_ms + random_below(&world->random, world->story->duration_ms);
    }
}

struct sim_node *sim_release_due(const struct sim_world *world, uint64_t by_ms)
{
    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[i];
        if (node->old && node->founded && by_ms >= node->upgrade_ms) {
            return node;
        }
    }
    return NULL;
}

void sim_release_check(const struct sim_node *node, const void *entry, size_t bytes)
{
    static struct command_decompressor *decompressor;
    struct command_entry_view view;
    decompressor = decompressor != NULL ? decompressor : command_decompressor_new();
    assert(decompressor != NULL);
    if (!node->old || command_entry_decompress(decompressor, entry, bytes, &entry, &bytes) != 0 ||
        command_entry_decode(entry, bytes, &view) != 0) {
        return;
    }
    for (size_t i = 0; i < view.count; i++) {
        struct command_view command;
        struct command_op op;
        command_entry_view_next(&view, &command);
        if (command.type != COMMAND_CLUSTER_VERSION) {
            continue;
        }
        command_view_next(&command, &op);
        if (command_id_decode(op.key) > CLUSTER_VERSION_OLDEST) {
            sim_fail("%s runs the previous release, but gets a version that it does not know",
                     node->name);
        }
    }
}
