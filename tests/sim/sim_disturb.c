/* Breaks one thing at a time, chosen by the seed. */
#include "cluster/raft/driver/driver.h"
#include "sim/sim_client.h"
#include "sim/sim_link.h"
#include "sim/sim_world.h"

#define LATENCY_SLOW_MS  150
#define LATENCY_MS       3
#define DELAY_SLOW_MS    120
#define DELAY_MS         5
#define PERMILLE_MAX     200
#define PAUSE_MS_MAX     1500
#define HANG_MS_MAX      4000 /* Longer than an election and the reads after it */
#define REJECT_MS_MAX    1500
#define PROXY_MS_MAX     100
#define JUMP_MS_MAX      5000
#define WALL_JUMP_MS_MAX 3600000
#define CRASH_WRITES_MAX 30 /* A crash comes in the middle of one of the next writes */

static struct sim_node *any_node(struct sim_world *world)
{
    return world->nodes[random_below(&world->random, world->n)];
}

static void crash(struct sim_node *node)
{
    if (!sim_node_is_up(node)) {
        return;
    }
    sim_node_crash(node);
}

static void restart(struct sim_node *node)
{
    if (node->failed) {
        crash(node);
    }
    if (!sim_node_is_up(node) && node->founded) {
        sim_node_start(node, false);
    }
}

/* ---- Partitions ---- */

static void cut(struct sim_world *world, size_t from, size_t to)
{
    if (from != to) {
        world->network.cut[from][to] = true;
    }
}

/* Splits the nodes into two groups. */
static void cut_in_two(struct sim_world *world)
{
    uint64_t side = random_next(&world->random);

    for (size_t i = 0; i < world->n; i++) {
        for (size_t k = 0; k < world->n; k++) {
            if ((side >> i & 1) != (side >> k & 1)) {
                cut(world, i, k);
            }
        }
    }
}

/* Each node can reach only its neighbours. */
static void cut_to_ring(struct sim_world *world)
{
    size_t n = world->n;

    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < n; k++) {
            if (k != (i + 1) % n && i != (k + 1) % n) {
                cut(world, i, k);
            }
        }
    }
    if (n <= 3) { /* In a ring all would be neighbours, so make a chain */
        cut(world, 0, n - 1), cut(world, n - 1, 0);
    }
}

/* One node can send but not receive, or receive but not send. */
static void cut_one_way(struct sim_world *world, const struct sim_node *node)
{
    bool deaf = random_below(&world->random, 2) == 0;

    for (size_t i = 0; i < world->n; i++) {
        cut(world, deaf ? i : node->place, deaf ? node->place : i);
    }
}

static void partition(struct sim_world *world)
{
    const struct sim_node *node = any_node(world);
    uint64_t kind = random_below(&world->random, 5);

    sim_network_heal(&world->network);
    sim_event("partition", kind, node->place, 0);
    switch (kind) {
    case 0:
        sim_count(SIM_COUNT_PARTITIONS_HALF);
        cut_in_two(world);
        break;
    case 1:
        sim_count(SIM_COUNT_PARTITIONS_ONE);
        sim_network_cut_off(&world->network, node->place, true);
        break;
    case 2:
        sim_count(SIM_COUNT_PARTITIONS_RING);
        cut_to_ring(world);
        break;
    case 3:
        sim_count(SIM_COUNT_PARTITIONS_ONE_WAY);
        cut_one_way(world, node);
        break;
    default: /* One direction of one link */
        cut(world, node->place, random_below(&world->random, world->n));
    }
}

/* A firewall rejects a node's connections or those of one link, a proxy restarts, or connections are only reset. */
static void reject(struct sim_world *world, const struct sim_node *node)
{
    const struct sim_node *other = any_node(world);
    const uint64_t ms_max[] = {1, PROXY_MS_MAX, REJECT_MS_MAX};
    const uint64_t ms = random_below(&world->random, ms_max[random_below(&world->random, 3)]);
    const bool connection_log = random_below(&world->random, 2) == 0;

    sim_count(SIM_COUNT_REJECTIONS);
    sim_event("reject", node->place, ms, connection_log);
    if (other == node || random_below(&world->random, 3) > 0) {
        sim_links_reject_all(world->links, node, ms, connection_log);
    } else {
        sim_links_reject(world->links, other, node, ms, connection_log);
    }
}

/* ---- Other failures ---- */

static void machine_crash(struct sim_node *node)
{
    if (sim_node_is_up(node)) {
        sim_count(SIM_COUNT_CRASHES_SILENT);
        sim_links_silence(node->world->links, node);
        sim_node_crash(node);
    }
}

static void network_change(struct sim_world *world)
{
    struct sim_network *network = &world->network;

    network->loss_permille = (unsigned)random_below(&world->random, PERMILLE_MAX);
    network->duplicate_permille = (unsigned)random_below(&world->random, PERMILLE_MAX);
    network->delay_ms_max =
        1 + random_below(&world->random,
                         random_below(&world->random, 3) == 0 ? DELAY_SLOW_MS : DELAY_MS);
}

static void disk_change(struct sim_world *world, struct sim_node *node)
{
    uint64_t kind = random_below(&world->random, 8);

    sim_event("disk", node->place, kind, 0);
    node->disk.stalled = kind == 0;
    node->disk.latency_ms_max = kind == 1 ? LATENCY_SLOW_MS : LATENCY_MS;
    node->log_disk_low = kind == 2;
    sim_disk_break(&node->disk, kind == 3, kind == 5);
    node->tiers_disk_full = kind == 4;
    if (kind == 0) {
        sim_count(SIM_COUNT_DISKS_STALLED);
    } else if (kind == 1) {
        sim_count(SIM_COUNT_DISKS_SLOW);
    } else if (kind == 5) {
        sim_count(SIM_COUNT_DISKS_FAILED);
    }
}

/* After a SIGSTOP or a suspend, the node continues at a later time. */
static void pause_node(struct sim_world *world, struct sim_node *node)
{
    if (!node->running) {
        return;
    }
    sim_count(SIM_COUNT_PAUSES);
    node->only_raft_hangs = false;
    node->paused_until_ms = world->now_ms + random_below(&world->random, PAUSE_MS_MAX);
    sim_event("pause", node->place, node->paused_until_ms, 0);
}

/* The node's other threads go on, and answer what they may. */
static void raft_hang(struct sim_world *world, struct sim_node *node)
{
    if (!node->running) {
        return;
    }
    sim_count(SIM_COUNT_HANGS);
    node->only_raft_hangs = true;
    node->paused_until_ms = world->now_ms + random_below(&world->random, HANG_MS_MAX);
    sim_event("raft hangs", node->place, node->paused_until_ms, 0);
}

static void clock_jump(struct sim_world *world, struct sim_node *node)
{
    bool wall = random_below(&world->random, 2) == 0;

    sim_event("clock jumps", node->place, wall, 0);
    if (wall) {
        sim_count(SIM_COUNT_WALL_CLOCK_JUMPS);
        node->wall_clock_ahead_ms =
            (int64_t)random_below(&world->random, 2 * WALL_JUMP_MS_MAX) - WALL_JUMP_MS_MAX;
    } else {
        sim_count(SIM_COUNT_CLOCK_JUMPS);
        node->clock_ahead_ms += random_below(&world->random, JUMP_MS_MAX);
        world->promises_broken_until_ms = world->now_ms + DRIVER_PROMISE_MS_MAX;
    }
}

static void stop(struct sim_node *node)
{
    if (sim_node_is_up(node) && !node->failed) {
        sim_node_stop(node);
    }
}

static void crash_all(struct sim_world *world)
{
    sim_count(SIM_COUNT_CRASHES_ALL);
    for (size_t i = 0; i < world->n; i++) {
        crash(world->nodes[i]);
    }
    for (size_t i = 0; i < world->n; i++) {
        restart(world->nodes[i]);
    }
}

/* Several candidates at the same time. Voters must remember their votes. */
static void election_storm(struct sim_world *world, struct sim_node *leader)
{
    sim_event("election storm", 0, 0, 0);
    world->voters_bounce = true;
    sim_network_heal(&world->network);
    world->network.delay_ms_max = 1 + random_below(&world->random, DELAY_SLOW_MS);
    for (size_t i = 0; i < world->n; i++) {
        restart(world->nodes[i]);
    }
    if (leader != NULL) {
        sim_network_cut_off(&world->network, leader->place, true);
    }
}

void sim_disturb_bounce(struct sim_world *world)
{
    for (size_t i = 0; i < world->n; i++) {
        if (!world->bounce[i]) {
            continue;
        }
        world->bounce[i] = false;
        crash(world->nodes[i]);
        restart(world->nodes[i]);
    }
}

void sim_disturb(struct sim_world *world)
{
    struct sim_node *node = any_node(world);
    struct sim_node *leader = sim_world_leader(world);
    uint64_t kind = random_below(&world->random, 27);

    sim_event("disturb", kind, node->place, 0);
    if (world->mood == SIM_MOOD_ELECTIONS && random_below(&world->random, 2) == 0) {
        if (leader != NULL) {
            election_storm(world, leader);
        }
        return;
    }
    if (leader != NULL && random_below(&world->random, 3) == 0) {
        node = leader;
    }
    if (kind < 3) {
        partition(world);
    } else if (kind < 5) {
        sim_network_heal(&world->network);
    } else if (kind < 7) {
        network_change(world);
    } else if (kind < 9) {
        disk_change(world, node);
    } else if (kind < 10) {
        crash(node);
    } else if (kind < 11) {
        machine_crash(node);
    } else if (kind < 15) {
        restart(node);
    } else if (kind < 16) {
        crash_all(world);
    } else if (kind < 17) {
        election_storm(world, leader);
    } else if (kind < 18) {
        world->voters_bounce = false;
    } else if (kind < 19) {
        stop(node);
    } else if (kind < 20) {
        pause_node(world, node);
    } else if (kind < 21) {
        clock_jump(world, node);
    } else if (kind < 22) {
        raft_hang(world, leader != NULL ? leader : node);
    } else if (kind < 24) {
        reject(world, leader != NULL ? leader : node);
    } else {
        node->crash_at_write = 1 + (unsigned)random_below(&world->random, CRASH_WRITES_MAX);
    }
}

void sim_disturb_heal(struct sim_world *world)
{
    sim_event("heal", 0, 0, 0);
    world->voters_bounce = false;
    sim_network_heal(&world->network);
    world->network.loss_permille = world->network.duplicate_permille = 0;
    world->network.delay_ms_min = 0;
    world->network.delay_ms_max = DELAY_MS;
    sim_links_heal(world->links);
    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[i];
        if (node->disk.failed) {
            crash(node);
        }
        sim_disk_break(&node->disk, false, false);
        node->disk.stalled = false;
        node->log_disk_low = node->tiers_disk_full = false;
        node->paused_until_ms = node->reads_fail_until_ms = 0;
        node->crash_at_write = 0;
        node->disk.latency_ms_max = LATENCY_MS;
        restart(node);
    }
}
