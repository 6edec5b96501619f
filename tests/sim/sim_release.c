/* See sim_release.h. */
#include "sim/sim_release.h"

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
    for (size_t i = 0; i < n; i++) {
        world->nodes[i]->old = random_below(&world->random, 2) == 0;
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

/* Whether all commands are writes. */
static bool is_plain(const struct sim_node *node, struct command_entry_view entry)
{
    bool plain = true;
    for (size_t i = 0; i < entry.count; i++) {
        struct command_view command;
        command_entry_view_next(&entry, &command);
        if (command.type >= COMMAND_CLUSTER_VERSION) {
            sim_fail("%s runs release 0.1, but gets command %d, which that does not know",
                     node->name, command.type);
        }
        plain = plain && command.type == COMMAND_WRITE;
    }
    return plain;
}

static int write_apply(struct tiers *tiers, struct command_view command, uint64_t revision)
{
    int error = 0;
    for (size_t i = 0; i < command.n_ops && error == 0; i++) {
        struct command_op op;
        bool existed;
        command_view_next(&command, &op);
        error = op.type == COMMAND_OP_PUT
                    ? tiers_put(tiers, TIERS_SPACE_USER, op.key, op.key_len, op.value, op.value_len,
                                op.flags, op.expires_ms, revision)
                    : tiers_delete(tiers, TIERS_SPACE_USER, op.key, op.key_len, revision, &existed);
    }
    return error;
}

bool sim_release_apply(const struct sim_node *node, uint64_t index, const void *entry, size_t bytes,
                       struct state_result *results, size_t n_results, int *ret_error)
{
    static struct command_decompressor *decompressor;
    struct command_entry_view view;
    decompressor = decompressor != NULL ? decompressor : command_decompressor_new();
    assert(decompressor != NULL);
    if (command_entry_decompress(decompressor, entry, bytes, &entry, &bytes) != 0 ||
        command_entry_decode(entry, bytes, &view) != 0 || !is_plain(node, view)) {
        return false;
    }
    tiers_apply_begin(node->tiers, index);
    *ret_error = 0;
    for (size_t i = 0; i < view.count && *ret_error == 0; i++) {
        struct command_view command;
        command_entry_view_next(&view, &command);
        uint64_t revision = tiers_revision_next(node->tiers);
        *ret_error = write_apply(node->tiers, command, revision);
        if (results != NULL && i < n_results) {
            results[i] = (struct state_result){.revision = revision};
        }
    }
    if (*ret_error == 0) {
        tiers_apply_end(node->tiers);
    }
    return true;
}
