/* See sim_scene.h. */
#include "sim/sim_scene.h"

#include "base/cluster_version_table.h"
#include "core/kv/write.h"
#include "lib/folder_copy.h"
#include "sim/sim_members.h"
#include "sim/sim_request.h"
#include "sim/sim_storage.h"
#include "state/command/command.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define NODES           3
#define SEEDS_PER_ROUND 17 /* Each scene is played once in so many seeds */
#define WAIT_MS_MAX     20000
#define READS_FAIL_MS   1000
#define ELECTIONS       5 /* Timeouts in which a wrong election would have happened */
#define LOST_WRITES_MAX 8
#define KEY             "scene"

enum scene { SCENE_REBUILD, SCENE_READ_ERRORS, SCENE_LAST_ENTRY, SCENE_REVERTED_DISK, SCENES };

/* ---- Steps ---- */

static void time_pass(struct sim_world *world, uint64_t ms)
{
    for (const uint64_t end_ms = world->now_ms + ms; world->now_ms < end_ms;) {
        sim_world_step(world);
    }
}

static void await(struct sim_world *world, bool (*holds)(const struct sim_world *),
                  const char *failure)
{
    for (const uint64_t end_ms = world->now_ms + WAIT_MS_MAX; !holds(world);) {
        if (world->now_ms >= end_ms) {
            sim_fail("%s", failure);
        }
        sim_world_step(world);
    }
}

static bool has_leader(const struct sim_world *world)
{
    return sim_world_leader(world) != NULL;
}

/* Whether all three vote, and have stored and applied the same entries. */
static bool is_settled(const struct sim_world *world)
{
    struct replica_status status;

    for (size_t i = 0; i < NODES; i++) {
        const struct sim_node *node = world->nodes[i];
        if (!node->running || !sim_members_votes(world, node)) {
            return false;
        }
        sim_node_status(node, &status);
        if (status.applied_index != sim_checks_committed(world->checks) ||
            status.applied_index != node->disk.last || status.last_log_index != node->disk.last ||
            status.cluster_version < CLUSTER_VERSION_OLDEST) {
            return false;
        }
    }
    return sim_members_idle(world->members);
}

/* Asks sim_node_current, and returns the status. The replica answers every operation in time. */
static int ask(struct sim_world *world, struct replica_operation *operation)
{
    struct sim_request request = {0};
    struct replica_operation *reply;

    sim_request_send(&request, operation, 2 * WAIT_MS_MAX);
    while ((reply = sim_request_take(&request)) == NULL) {
        if (world->now_ms >= request.sent_ms + WAIT_MS_MAX) {
            sim_fail("%s does not answer", request.node->name);
        }
        sim_world_step(world);
    }
    const int status = reply->status;
    replica_operation_free(reply);
    sim_request_close(&request);
    return status;
}

static void put(struct sim_world *world)
{
    const uint64_t value = random_next(&world->random);
    const struct kv_change change = {.type = KV_CHANGE_PUT,
                                     .key = {KEY, strlen(KEY)},
                                     .value = {(const char *)&value, sizeof(value)}};

    await(world, has_leader, "a sound majority elects no leader");
    sim_node_current = sim_world_leader(world);
    const int status = ask(world, kv_write_operation(&(struct kv_write){0}, &change, 1));
    if (status != 0) {
        sim_fail("a write to a sound majority gets status %d", status);
    }
}

/* The first node leads. `unflushed` keeps its whole state in memory, and may be NULL. */
static void cluster_form(struct sim_world *world, struct sim_node *unflushed)
{
    for (size_t i = 0; i < NODES; i++) {
        sim_node_start(world->nodes[i], i == 0);
    }
    if (unflushed != NULL) {
        unflushed->mover_due_ms = SIM_NEVER;
    }
    await(world, is_settled, "no cluster has formed");
    put(world);
    await(world, is_settled, "a write does not reach all members");
    assert(sim_node_is_leader(world->nodes[0]));
}

/* ---- A resync beside an election ---- */

/* The damaged node has the longer log, so only it can lead, and it needs a state first.
 * Or it has no room for a state, and the other needs its vote and its log. */
static void rebuild_play(struct sim_world *world, bool needs_state)
{
    struct sim_node *leader = world->nodes[0], *sender = world->nodes[1],
                    *damaged = world->nodes[2];

    cluster_form(world, sender);
    sim_node_crash(sender);
    if (needs_state) {
        put(world);
    }
    sim_node_crash(leader);
    sim_node_stop(damaged);
    if (!sim_storage_damage_index(damaged)) {
        sim_fail("the scene finds no index to damage");
    }
    sim_node_start(sender, false);
    sim_node_start(damaged, false);
    if (damaged->rebuild == NULL) {
        sim_fail("%s does not rebuild its damaged index", damaged->name);
    }
    damaged->tiers_disk_full = !needs_state;
    await(world, has_leader, "a rebuild and an election wait for each other");
    put(world);
    damaged->tiers_disk_full = false;
    sim_node_start(leader, false);
    await(world, is_settled, "a rebuild does not end");
}

/* ---- Passing read errors ---- */

static bool have_all_stopped(const struct sim_world *world)
{
    return world->result->counts[SIM_COUNT_ENGINES_STOPPED] >= NODES;
}

/* With `is_long`, the errors last longer than those of a single page may. */
static void read_errors_play(struct sim_world *world, bool is_long)
{
    const uint64_t *counts = world->result->counts;

    cluster_form(world, NULL);
    time_pass(world, world->election_ms); /* For a flush */
    const uint64_t transfers = counts[SIM_COUNT_TRANSFERS_BEGUN];
    for (size_t i = 0; i < NODES; i++) {
        sim_storage_fail_reads(world->nodes[i], 2 * WAIT_MS_MAX, true, false);
    }
    await(world, have_all_stopped, "an engine that cannot read its index does not stop");
    time_pass(world, READS_FAIL_MS + (is_long ? DAMAGE_STUCK_MS : 0));
    for (size_t i = 0; i < NODES; i++) {
        world->nodes[i]->reads_fail_until_ms = 0;
    }
    await(world, is_settled, "the nodes do not return after read errors");
    if (counts[SIM_COUNT_TRANSFERS_BEGUN] != transfers) {
        sim_fail("a sound state was replaced after read errors");
    }
}

/* ---- A damaged last entry ---- */

/* With `is_applied`, the state of the damaged node has the write. Otherwise only its log had it. */
static void last_entry_play(struct sim_world *world, bool is_applied)
{
    struct sim_node *leader = world->nodes[0], *damaged = world->nodes[1],
                    *behind = world->nodes[2];

    cluster_form(world, NULL);
    sim_node_crash(behind);
    put(world);
    if (is_applied) {
        time_pass(world, world->election_ms);
        sim_node_stop(damaged);
    } else {
        sim_node_crash(damaged);
    }
    sim_node_crash(leader);
    if (!sim_disk_damage_last(&damaged->disk)) {
        sim_fail("the scene finds no entry to damage");
    }
    sim_node_start(behind, false);
    for (unsigned i = 0; i < 2; i++) { /* A second start must still know of the entry */
        sim_node_start(damaged, false);
        time_pass(world, ELECTIONS * world->election_ms);
        sim_node_crash(damaged);
    }
    sim_node_start(damaged, false);
    sim_node_start(leader, false);
    await(world, is_settled, "the nodes do not agree after a damaged last entry");
}

/* ---- Reverted disks ---- */

struct snapshot {
    char folder[TEMP_FOLDER_PATH_BYTES + 32];
    struct log_disk_files *log;
};

static void snapshot_take(struct sim_node *node, struct snapshot *ret_snapshot)
{
    snprintf(ret_snapshot->folder, sizeof(ret_snapshot->folder), "%s.snapshot", node->folder);
    folder_copy(node->folder, ret_snapshot->folder);
    ret_snapshot->log = log_disk_files_new(ret_snapshot->folder, &node->random);
    log_disk_files_copy(node->disk.files, ret_snapshot->log);
}

/* Crashes the node, and frees the snapshot. */
static void snapshot_revert(struct sim_node *node, const struct snapshot *snapshot)
{
    sim_node_crash(node);
    sim_count(SIM_COUNT_DISKS_REVERTED);
    temp_folder_remove(node->folder);
    folder_copy(snapshot->folder, node->folder);
    log_disk_files_copy(snapshot->log, node->disk.files);
    log_disk_files_free(snapshot->log);
}

static void refusal_check(struct sim_node *astray)
{
    struct replica_operation *read = replica_read_index_new();

    assert(read != NULL);
    read->forward = true;
    read->wait_ms = ELECTIONS * astray->world->election_ms;
    sim_node_current = astray;
    if (ask(astray->world, read) == 0) {
        sim_fail("%s answers a consistent read, although its state differs", astray->name);
    }
}

/* With `is_overtaken`, the log of the two is longer than the state of the third when that returns. */
static void reverted_disk_play(struct sim_world *world, bool is_overtaken)
{
    struct sim_node *astray = world->nodes[0];
    const uint64_t n_lost = 3 + random_below(&world->random, LOST_WRITES_MAX);
    struct snapshot snapshots[NODES];

    cluster_form(world, NULL);
    for (size_t i = 1; i < NODES; i++) {
        snapshot_take(world->nodes[i], &snapshots[i]);
    }
    world->will_revert = true;
    for (uint64_t i = 0; i < n_lost; i++) {
        put(world);
    }
    sim_node_stop(astray);
    for (size_t i = 1; i < NODES; i++) {
        snapshot_revert(world->nodes[i], &snapshots[i]);
        sim_network_drop(&world->network, astray->place, i);
        sim_node_start(world->nodes[i], false);
    }
    world->will_revert = false;
    for (uint64_t i = 0; i < (is_overtaken ? n_lost : 1); i++) {
        put(world);
    }

    astray->is_astray = true;
    sim_node_start(astray, false);
    refusal_check(astray);
    time_pass(world, ELECTIONS * world->election_ms);
    if (!astray->failed) {
        sim_fail("%s does not stop, although its state differs", astray->name);
    }
    sim_node_crash(astray);
    sim_node_start(astray, false);
    if (!replica_has_wrong_data(astray->replica)) {
        sim_fail("%s starts as a member again, although its state differs", astray->name);
    }
    refusal_check(astray);
    put(world);
    sim_members_replace_disk(world->members, astray);
    await(world, is_settled, "a member whose state differed does not return with an empty disk");
}

/* ---- The choice ---- */

/* An enum scene; SCENES or more: none. */
static uint64_t scene_of(const struct sim_story *story)
{
    switch (story->defect) {
    case SIM_DEFECT_NONE:
        return story->seed % SEEDS_PER_ROUND;
    case SIM_DEFECT_EARLY_STATE_REFUSED:
        return SCENE_REBUILD;
    case SIM_DEFECT_UNREADABLE_IS_DAMAGED:
        return SCENE_READ_ERRORS;
    case SIM_DEFECT_DAMAGED_IS_TORN:
        return SCENE_LAST_ENTRY;
    case SIM_DEFECT_STATE_NOT_COMPARED:
        return SCENE_REVERTED_DISK;
    default:
        return SCENES;
    }
}

bool sim_scene_exists(const struct sim_story *story)
{
    return scene_of(story) < SCENES;
}

void sim_scene_play(struct sim_world *world)
{
    const uint64_t scene = scene_of(world->story);
    const bool is_even = world->story->seed % 2 == 0;

    sim_event("scene", scene, is_even, 0);
    world->clients_wait = true;
    if (scene == SCENE_REBUILD) {
        rebuild_play(world, !is_even);
    } else if (scene == SCENE_READ_ERRORS) {
        read_errors_play(world, is_even);
    } else if (scene == SCENE_LAST_ENTRY) {
        last_entry_play(world, is_even);
    } else {
        reverted_disk_play(world, is_even);
    }
    put(world);
    world->clients_wait = false;
}
