/* See sim_storage.h. */
#include "sim/sim_storage.h"

#include "base/cluster_version_table.h"
#include "base/file.h"
#include "engine/engine.h"
#include "lib/damage.h"
#include "sim/sim_members.h"
#include "state/command/command.h"
#include "uring/uring.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PAUSE_MS_MAX      3000
#define AGAIN_MS          50 /* If the cluster could not bear the damage */
#define READS_FAIL_MS_MAX 1500
#define SCRUB_INTERVAL_MS 5000

struct sim_storage {
    struct sim_world *world;
    struct random random;
    uint64_t reads_due_ms, damage_due_ms;
    struct sim_node *victim;
    uint64_t victim_index; /* It has recovered once it applies a later entry */
};

/* ---- Reads that fail ---- */

/* The path within the node's folder, with its leading slash. NULL: the file is not the node's. */
static const char *path_within(const struct sim_node *node, int fd, char buffer[static PATH_MAX])
{
    const char *folder = node->folder + (strrchr(node->world->folder, '/') - node->world->folder);
    char link[32];

    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    const ssize_t n = readlink(link, buffer, PATH_MAX - 1);
    buffer[n > 0 ? n : 0] = '\0';
    const char *at = strstr(buffer, folder); /* The folders above may be links */
    return at != NULL && at[strlen(folder)] == '/' ? at + strlen(folder) : NULL;
}

/* Clients read an engine while no node is the current one, so the file's path decides. */
static bool read_fails(int fd)
{
    for (size_t i = 0; i < sim_world->n; i++) {
        const struct sim_node *node = sim_world->nodes[i];
        char buffer[PATH_MAX];
        const char *path = sim_node_reads_fail(node) ? path_within(node, fd, buffer) : NULL;
        const bool is_cold = path != NULL && strstr(path, "/cold/") != NULL;
        const bool is_index = path != NULL && strstr(path, "/warm/") != NULL;
        if ((is_cold && node->cold_reads_fail) || (is_index && node->index_reads_fail)) {
            sim_count(is_cold ? SIM_COUNT_COLD_READS_FAILED : SIM_COUNT_READS_FAILED);
            return true;
        }
    }
    return false;
}

static int file_before(void *context, const struct file_op *op)
{
    return op->kind == FILE_READ && read_fails(op->fd) ? EIO : 0;
}

static bool ring_before(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    if (op->kind != URING_READ || !read_fails(op->fd)) {
        return false;
    }
    *result = -EIO;
    return true;
}

void sim_storage_fail_reads(struct sim_node *node, uint64_t ms, bool of_index, bool of_cold)
{
    sim_event("reads fail", node->place, ms, 2u * of_index + of_cold);
    node->reads_fail_until_ms = node->world->now_ms + ms;
    node->reads_fail_since_ms = node->world->now_ms;
    node->index_reads_fail = of_index;
    node->cold_reads_fail = of_cold;
    if (node->running) { /* To scrub all the time would slow the stories down */
        node->tiers->options.scrub_interval_ms = SCRUB_INTERVAL_MS;
    }
}

static void reads_turn(struct sim_storage *storage)
{
    const struct sim_world *world = storage->world;
    const uint64_t ms = 1 + random_below(&storage->random, READS_FAIL_MS_MAX);
    const uint64_t kind =
        random_below(&storage->random, 4); /* The index, both, or twice the cold tier */
    const uint64_t places = random_next(&storage->random);

    storage->reads_due_ms = world->now_ms + ms + random_below(&storage->random, PAUSE_MS_MAX);
    for (size_t i = 0; i < world->n; i++) {
        if ((places >> i & 1) == 1 && world->nodes[i]->founded) {
            sim_storage_fail_reads(world->nodes[i], ms, kind <= 1, kind >= 1);
        }
    }
}

/* ---- Damage ---- */

bool sim_storage_damage_index(struct sim_node *node)
{
    assert(!sim_node_is_up(node));
    if (damage_index((struct damage_node){.directory = node->folder}, DAMAGE_FLIP, &node->random) ==
        0) {
        return false;
    }
    sim_count(SIM_COUNT_DAMAGED_INDEXES);
    node->finding = DAMAGE_FINDING_NOTE;
    return true;
}

/* Whether the node knows the present members, and all of them can help it. */
static bool may_damage(const struct sim_storage *storage, const struct sim_node *node)
{
    const struct sim_world *world = storage->world;
    struct replica_status status;

    if (storage->victim != NULL || !node->running || node->failed || node->fetches ||
        !sim_members_idle(world->members)) {
        return false;
    }
    sim_node_status(node, &status);
    return status.applied_index == sim_checks_committed(world->checks) &&
           status.cluster_version >= CLUSTER_VERSION_OLDEST;
}

static void damage_turn(struct sim_storage *storage)
{
    const struct sim_world *world = storage->world;
    struct sim_node *node = world->nodes[random_below(&storage->random, world->n)];
    const bool hits_log = random_below(&storage->random, 2) == 0;

    storage->damage_due_ms = world->now_ms + AGAIN_MS;
    if (!may_damage(storage, node)) {
        return;
    }
    storage->damage_due_ms += random_below(&storage->random, PAUSE_MS_MAX);
    sim_node_crash(node);
    if (hits_log ? sim_disk_damage_last(&node->disk) : sim_storage_damage_index(node)) {
        sim_event("storage damaged", node->place, hits_log, node->disk.last);
        storage->victim = node;
        storage->victim_index = node->disk.last;
    }
    sim_node_start(node, false);
}

const struct sim_node *sim_storage_victim(const struct sim_storage *storage)
{
    return storage->victim;
}

static bool has_recovered(const struct sim_storage *storage)
{
    const struct sim_node *node = storage->victim;
    struct tiers_position position;

    if (!node->running) {
        return false;
    }
    tiers_position_applied(node->tiers, &position);
    return position.index > storage->victim_index && node->disk.last > storage->victim_index;
}

/* ---- Turns ---- */

void sim_storage_turn(struct sim_storage *storage)
{
    const struct sim_world *world = storage->world;

    if (storage->victim != NULL && has_recovered(storage)) {
        storage->victim = NULL;
    }
    if (world->disturb_due_ms == SIM_NEVER || !sim_story_has(world->story, SIM_PART_STORAGE)) {
        return;
    }
    if (world->now_ms >= storage->reads_due_ms) {
        reads_turn(storage);
    }
    if (world->now_ms >= storage->damage_due_ms) {
        damage_turn(storage);
    }
}

struct sim_storage *sim_storage_new(struct sim_world *world)
{
    static const struct file_faults files = {.before = file_before};
    static const struct uring_faults rings = {.before = ring_before};
    struct sim_storage *storage = calloc(1, sizeof(*storage));

    assert(storage != NULL);
    storage->world = world;
    random_init(&storage->random, world->story->seed << 32);
    storage->reads_due_ms = world->now_ms + random_below(&storage->random, 2 * PAUSE_MS_MAX);
    storage->damage_due_ms = world->now_ms + random_below(&storage->random, PAUSE_MS_MAX);
    file_faults_set(&files);
    uring_faults_set(&rings);
    return storage;
}

void sim_storage_free(struct sim_storage *storage)
{
    file_faults_set(NULL);
    uring_faults_set(NULL);
    free(storage);
}
