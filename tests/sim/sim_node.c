/* See sim_node.h. */
#include "sim/sim_node.h"

#include "base/cluster_version_table.h"
#include "cluster/peer/identity.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/rebuild.h"
#include "engine/engine.h"
#include "lib/faults/libc_faults.h"
#include "mover/mover.h"
#include "sim/sim_call.h"
#include "sim/sim_client.h"
#include "sim/sim_counts.h"
#include "sim/sim_fiber.h"
#include "sim/sim_link.h"
#include "sim/sim_stream.h"
#include "sim/sim_watch.h"
#include "sim/sim_world.h"
#include "tierkv/version.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MOVER_PAUSE_MS     40
#define MOVER_STEPS_MAX    8 /* In one turn */
#define FLUSH_INTERVAL_MS  200
#define LOG_CACHE_BYTES    (192u << 10)
#define TRANSFER_BYTES     (4u << 20) /* Per second */
#define LOG_RETAINED_BYTES (256u << 10)
#define TRANSFER_LOG_BYTES (1u << 20)
#define RETRY_MS           300
#define COMMIT_PAUSE_MS    20 /* Before a received state becomes the live one */

struct sim_node *sim_node_current;

static struct sim_node *enter(struct sim_node *node)
{
    struct sim_node *before = sim_node_current;

    sim_node_current = node;
    return before;
}

/* ---- Called by the replica and the engine ---- */

static uint64_t now_ms(void *context)
{
    const struct sim_node *node = context;

    return node->world->now_ms + node->clock_ahead_ms;
}

static void on_durable(void *context, uint64_t index)
{
    const struct sim_node *node = context;

    if (node->replica != NULL) {
        replica_on_durable(node->replica, index);
    }
}

static void on_ready(void *context)
{
    const struct sim_node *node = context;

    if (node->replica != NULL && !node->stops) {
        replica_on_tiers_ready(node->replica);
    }
}

/* A part has stopped. Returns whether the engine names a read error as the cause. The node then
 * opens again. */
static bool read_error_take(struct sim_node *node)
{
    if (!sim_node_reads_fail(node) || node->tiers == NULL ||
        tiers_finding(node->tiers) != TIERS_FOUND_READ_ERROR) {
        return false;
    }
    if (!node->failed) {
        sim_count(SIM_COUNT_ENGINES_STOPPED);
    }
    node->finding = damage_finding_of(TIERS_FOUND_READ_ERROR, 0);
    node->failed = node->reopens = true;
    return true;
}

static void on_tiers_failed(void *context, int error, const char *detail)
{
    struct sim_node *node = context;

    if (!node->crashing && !read_error_take(node) && !sim_node_disk_is_full(node)) {
        sim_fail("the tiers of %s stopped: %s (%d)", node->name, detail, error);
    }
}

static void on_failed(void *context, const char *reason)
{
    struct sim_node *node = context;

    if (node->crashing) {
        return;
    }
    sim_event("node stopped by itself", node->place, 0, 0);
    if (read_error_take(node)) {
        tiers_apply_abandon(node->tiers);
    } else if (!sim_node_disk_is_full(node) && !node->is_astray) {
        sim_fail("%s stopped: %s", node->name, reason);
    }
    node->failed = true;
}

static void fetch_broke_off(struct sim_node *node)
{
    if (node->fetches) {
        sim_count(SIM_COUNT_TRANSFERS_BROKEN);
    }
    node->fetches = false;
}

static bool state_find(void *context, struct replica_state_paths *ret_paths)
{
    struct sim_node *node = context;

    if (!datadir_next_find(&node->datadir, ret_paths)) {
        return false;
    }
    node->fetches = true;
    return true;
}

static int state_begin(void *context, struct replica_state_paths *ret_paths, char *error_text,
                       size_t error_text_size)
{
    struct sim_node *node = context;

    sim_count(SIM_COUNT_TRANSFERS_BEGUN);
    fetch_broke_off(node); /* The previous one */
    node->fetches = true;
    return datadir_next(&node->datadir, ret_paths, error_text, error_text_size);
}

static int state_commit(void *context, char *error_text, size_t error_text_size)
{
    struct sim_node *node = context;

    sim_fiber_wait(random_below(&node->random, COMMIT_PAUSE_MS));
    if (node->crashing) {
        return -1;
    }
    node->fetches = false;
    return datadir_next_commit(&node->datadir, error_text, error_text_size);
}

static void state_received(void *context)
{
    struct sim_node *node = context;

    sim_count(node->rebuild != NULL ? SIM_COUNT_REBUILDS : SIM_COUNT_TRANSFERS_DONE);
    node->finding = DAMAGE_FINDING_NOTHING;
    node->reopens = true;
}

/* ---- Files ---- */

/* Leaves out descriptors of inboxes and the output of the trace. */
static bool is_file(int fd)
{
    struct stat status;

    return fd > STDERR_FILENO && fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
}

/* Runs before each file operation of a node's code. A crashed process does nothing more. A process
 * that crashes now may write the first half. */
static bool file_operation(void *context, const struct libc_op *op, ssize_t *result)
{
    struct sim_node *node = sim_node_current;

    if (node == NULL || (op->kind == LIBC_WRITE && !is_file(op->fd))) {
        return false;
    }
    if (sim_node_is_up(node) && !node->crashing && op->kind == LIBC_WRITE &&
        node->crash_at_write > 0 && --node->crash_at_write == 0) {
        sim_count(SIM_COUNT_CRASHES_IN_A_WRITE);
        node->crashing = true;
        node->endpoint.up = false;
    }
    if (node->crashing) {
        *result = -EIO;
        return true;
    }
    if (node->tiers_disk_full && op->kind == LIBC_WRITE) {
        sim_count(SIM_COUNT_TIERS_NO_SPACE);
        *result = -ENOSPC;
        return true;
    }
    return op->kind == LIBC_SYNC && (*result = 0) == 0; /* Only processes crash */
}

static const struct libc_faults files = {.before = file_operation};

static void poll_io(void *context, bool wait)
{
    struct sim_node *node = context;

    if (node->io == NULL) {
        return;
    }
    sim_disk_complete(&node->disk, wait);
    if (!node->endpoint.up) {
        return;
    }
    sim_network_deliver(&node->world->network, node->place);
    sim_links_turn(node->world->links, node);
    sim_streams_accept(node);
}

static void receive(void *context, struct raft_message *message)
{
    const struct sim_node *node = sim_node_current;

    if (message->type == RAFT_TIMEOUT_NOW &&
        node->world->story->defect == SIM_DEFECT_HANDOVER_IGNORED) {
        return;
    }
    node->wire.received(context, message);
}

/* ---- Start and end ---- */

bool sim_node_disk_is_full(const struct sim_node *node)
{
    return node->disk.full || node->tiers_disk_full;
}

bool sim_node_reads_fail(const struct sim_node *node)
{
    return node->world->now_ms < node->reads_fail_until_ms;
}

static void node_name(struct sim_node *node)
{
    if (node->disks == 0) {
        snprintf(node->name, sizeof(node->name), "node%zu", node->place + 1);
    } else {
        snprintf(node->name, sizeof(node->name), "node%zu.%u", node->place + 1, node->disks);
    }
}

void sim_node_move(struct sim_node *node)
{
    unsigned port = 8080 + 2 * node->addresses;

    assert(!sim_node_is_up(node));
    node->addresses++;
    snprintf(node->http_address, sizeof(node->http_address), "host%zu:%u", node->place + 1, port);
    snprintf(node->endpoint.address, sizeof(node->endpoint.address), "host%zu:%u", node->place + 1,
             port + 1);
}

void sim_node_replace_disk(struct sim_node *node, bool rename)
{
    assert(!sim_node_is_up(node));
    sim_disk_replace(&node->disk);
    node->disks++;
    node->finding = DAMAGE_FINDING_NOTHING;
    node->is_astray = false;
    node->retry_ms = node->reads_fail_until_ms = 0;
    if (rename) {
        node_name(node);
    }
    snprintf(node->folder, sizeof(node->folder), "%.*s/%zu.%u", TEMP_FOLDER_PATH_BYTES,
             node->world->folder, node->place + 1, node->disks);
}

void sim_node_init(struct sim_node *node, struct sim_world *world, size_t place)
{
    node->world = world;
    node->place = place;
    random_init(&node->random, random_next(&world->random));
    node_name(node);
    sim_node_move(node);
    snprintf(node->folder, sizeof(node->folder), "%.*s/%zu", TEMP_FOLDER_PATH_BYTES, world->folder,
             place + 1);
    node->loop = (struct sim_loop){.now_ms = now_ms, .poll = poll_io, .context = node};
    node->endpoint.receive = receive;
    node->mover_pause_ms_max = MOVER_PAUSE_MS;
    sim_disk_open(&node->disk, &world->now_ms, &node->random);
    sim_network_join(&world->network, &node->endpoint);
    libc_faults_set(&files);
}

void sim_node_free(struct sim_node *node)
{
    if (sim_node_is_up(node)) {
        sim_node_crash(node);
    }
    sim_disk_close(&node->disk);
}

static int tiers_start(struct sim_node *node, char *error, size_t error_size)
{
    struct tiers_options options;

    tiers_options_init(&options);
    options.warm_dir = node->datadir.live.warm;
    options.cold_dir = node->datadir.live.cold;
    options.hot_bytes = 1 << 20;
    options.warm_bytes = 1 << 20;
    options.warm_map_bytes = 64 << 20;
    options.cold_segment_bytes = 64 << 10;
    options.flush_interval_ms = FLUSH_INTERVAL_MS;
    options.curve_off = true;
    options.context = node;
    options.on_durable = on_durable;
    options.on_ready = on_ready;
    options.on_failed = on_tiers_failed;
    options.now_ms = now_ms;
    const int status = engine_open(&options, false, &node->tiers, error, error_size);
    if (status == 0) {
        /* A story fills the smallest warm tier that the options allow only at its end. In a smaller
         * one, values turn cold while things still break. */
        node->tiers->budgets.warm_bytes = 256 << 10;
    }
    return status;
}

const char *sim_node_version(const struct sim_node *node)
{
    return node->old ? cluster_version_first_release(CLUSTER_VERSION_OLDEST) : TIERKV_VERSION;
}

static struct replica_options options_of(struct sim_node *node, bool bootstrap)
{
    return (struct replica_options){.directory = node->datadir.log_path,
                                    .identity_path = node->datadir.identity_path,
                                    .name = node->name,
                                    .raft_address = node->endpoint.address,
                                    .raft_listen = node->endpoint.address,
                                    .http_address = node->http_address,
                                    .version = sim_node_version(node),
                                    .bootstrap = bootstrap,
                                    .election_timeout_ms = (unsigned)node->world->election_ms,
                                    .adapts_patience = node->world->adapts_patience,
                                    .heartbeat_ms = (unsigned)node->world->heartbeat_ms,
                                    .operations_max = 1024,
                                    .operations_bytes_max = 16 << 20,
                                    .entry_bytes_max = 64 << 10,
                                    .entries_in_flight_max = 8,
                                    .delete_wait_ms_max = 1000,
                                    .log_compression = true,
                                    .log_cache_bytes = LOG_CACHE_BYTES,
                                    .transfer_bytes_per_second_max = TRANSFER_BYTES,
                                    .log_retained_bytes = LOG_RETAINED_BYTES,
                                    .transfer_log_bytes_max = TRANSFER_LOG_BYTES,
                                    .tiers = node->tiers,
                                    .manifest_path = node->datadir.live.manifest,
                                    .state_begin = state_begin,
                                    .state_find = state_find,
                                    .state_commit = state_commit,
                                    .state_received = state_received,
                                    .on_changes = sim_watches_changes,
                                    .on_erased = sim_watches_erased,
                                    .on_failed = on_failed,
                                    .context = node};
}

static int replica_open(struct sim_node *node, bool bootstrap, char *error, size_t error_size)
{
    const struct replica_options options = options_of(node, bootstrap);
    struct tiers_position position;
    const uint64_t history = random_below(&node->random, 6); /* None, a new one, or all */

    tiers_position_applied(node->tiers, &position);
    node->history_oldest = history == 0 ? 0 : history == 1 ? position.revision + 1 : 1;
    sim_watches_open(node->world->watches, node);
    int rv = replica_start(&options, &node->replica, error, error_size);
    if (rv != 0) {
        sim_watches_close(node->world->watches, node);
    }
    return rv;
}

static bool serving_open(struct sim_node *node, bool bootstrap, char *error, size_t error_size)
{
    if (tiers_start(node, error, error_size) != 0) {
        node->tiers = NULL;
        return false;
    }
    if (replica_open(node, bootstrap, error, error_size) != 0) {
        node->replica = NULL;
        node->io = NULL;
        (void)tiers_close(node->tiers); /* The start has failed already */
        node->tiers = NULL;
        return false;
    }
    node->running = true;
    node->mover_due_ms = node->world->now_ms;
    sim_checks_started(node->world->checks, node);
    return true;
}

static bool rebuild_open(struct sim_node *node, char *error, size_t error_size)
{
    const struct replica_options options = options_of(node, false);

    sim_event("rebuild", node->place, 0, 0);
    snprintf(error, error_size, "it cannot rebuild");
    node->mover_due_ms = SIM_NEVER;
    node->rebuild = rebuild_start(&options, node->datadir.live.warm, node->datadir.live.cold);
    return node->rebuild != NULL;
}

static enum damage_action action_of(const struct sim_node *node)
{
    return damage_policy_decide(
        &(struct damage_facts){.finding = node->finding, .sources = DAMAGE_SOURCES_SOME});
}

/* The part of the server's start that a member with peers needs. Check and decision are the real
 * ones. */
static bool state_open_by_policy(struct sim_node *node, bool bootstrap, char *error,
                                 size_t error_size)
{
    if (action_of(node) == DAMAGE_ACTION_CHECK) {
        uint64_t offset = 0;
        const enum tiers_finding found =
            tiers_index_check(node->datadir.live.warm, &offset, error, error_size);
        sim_event("index checked", node->place, found, 0);
        node->finding = damage_finding_of(found, node->world->now_ms - node->reads_fail_since_ms);
    }
    switch (action_of(node)) {
    case DAMAGE_ACTION_SERVE:
        return serving_open(node, bootstrap, error, error_size);
    case DAMAGE_ACTION_REBUILD:
        return rebuild_open(node, error, error_size);
    case DAMAGE_ACTION_CHECK:
        sim_count(SIM_COUNT_CHECKS_REPEATED);
        return false;
    default:
        sim_fail("%s needs an operator for finding %d: %s", node->name, node->finding, error);
    }
}

/* Only a full disk and read errors may prevent it. */
static void node_open(struct sim_node *node, bool bootstrap)
{
    char error[600] = "";

    if (datadir_open(node->folder, "", &node->datadir, error, sizeof(error)) == 0) {
        if (state_open_by_policy(node, bootstrap, error, sizeof(error))) {
            return;
        }
        datadir_close(&node->datadir);
    }
    if (sim_node_reads_fail(node)) {
        node->retry_ms = node->world->now_ms + RETRY_MS;
    } else if (!sim_node_disk_is_full(node)) {
        sim_fail("%s does not start: %s", node->name, error);
    }
}

void sim_node_start(struct sim_node *node, bool bootstrap)
{
    node->endpoint.is_old = node->old;
    struct sim_node *before = enter(node);

    assert(!sim_node_is_up(node));
    node->crashing = node->failed = node->reopens = false;
    node->joins = node->joins || !node->founded;
    node->founded = true;
    node->lives++;
    sim_event("start", node->place, node->lives, node->disk.last);
    node->retry_ms = 0;
    node_open(node, bootstrap);
    sim_node_current = before;
}

static void serving_close(struct sim_node *node)
{
    sim_calls_lose(node->world->calls, node);
    node->stops = true;
    replica_stop(node->replica);
    node->stops = false;
    sim_watches_close(node->world->watches, node);
    node->replica = NULL;
    if (node->crashing) {
        atomic_store(&node->tiers->stopped, TIERS_STOPPED); /* So that closing does not flush */
    }
    (void)tiers_close(node->tiers); /* Fails after a crash, or a fault of the disk */
    node->tiers = NULL;
}

static void node_close(struct sim_node *node)
{
    fetch_broke_off(node);
    if (node->running) {
        serving_close(node);
    }
    (void)rebuild_stop(node->rebuild);
    node->rebuild = NULL;
    node->io = NULL;
    datadir_close(&node->datadir);
    node->running = false;
    node->woken = false;
    node->paused_until_ms = 0;
    node->crash_at_write = 0;
}

void sim_node_crash(struct sim_node *node)
{
    struct sim_node *before = enter(node);

    assert(sim_node_is_up(node));
    sim_event("crash", node->place, node->disk.last, node->disk.n_requests);
    sim_count(SIM_COUNT_CRASHES);
    node->crashing = true;
    sim_clients_lose(node->world->clients, node);
    node_close(node);
    sim_node_current = before;
}

void sim_node_stop(struct sim_node *node)
{
    struct sim_node *before = enter(node);

    assert(sim_node_is_up(node));
    sim_event("stop", node->place, node->disk.last, node->disk.n_requests);
    sim_count(SIM_COUNT_STOPS);
    node_close(node);
    sim_node_current = before;
}

/* ---- Turns ---- */

uint64_t sim_node_due_ms(const struct sim_node *node)
{
    uint64_t at[] = {sim_loop_due_ms(&node->loop),
                     sim_disk_due_ms(&node->disk),
                     sim_network_due_ms(&node->world->network, node->place),
                     sim_links_due_ms(node->world->links, node),
                     node->mover_due_ms,
                     node->preloads != NULL ? node->preloads_due_ms : SIM_NEVER,
                     sim_fibers_due_ms(node),
                     node->woken || sim_streams_wait(node) ? node->world->now_ms : SIM_NEVER};
    uint64_t due_ms = SIM_NEVER;

    if (!sim_node_is_up(node)) {
        return node->retry_ms != 0 ? node->retry_ms : SIM_NEVER;
    }
    /* The loop's timers use the node's own clock. */
    if (at[0] != SIM_NEVER) {
        at[0] = at[0] > node->clock_ahead_ms ? at[0] - node->clock_ahead_ms : 0;
    }
    for (size_t i = 0; i < sizeof(at) / sizeof(*at); i++) {
        due_ms = at[i] < due_ms ? at[i] : due_ms;
    }
    return due_ms > node->paused_until_ms ? due_ms : node->paused_until_ms;
}

void sim_node_turn(struct sim_node *node)
{
    if (!sim_node_is_up(node)) {
        sim_node_start(node, false);
        return;
    }
    struct sim_node *before = enter(node);
    uint64_t now = node->world->now_ms;

    node->woken = false;
    node->turned_ms = now;
    if (node->loop.uv != NULL) { /* A resync goes on without its voter */
        sim_loop_turn(&node->loop);
    }
    sim_fibers_run(node);
    if (node->preloads != NULL && node->preloads_due_ms <= now) {
        sim_node_preload(node);
    }
    if (node->mover_due_ms <= now && !node->failed && !node->crashing) {
        unsigned steps = 1 + (unsigned)random_below(&node->random, MOVER_STEPS_MAX);
        while (steps > 0 && mover_step(node->tiers->mover)) {
            steps--;
        }
        node->mover_due_ms = now + 1 + random_below(&node->random, node->mover_pause_ms_max);
    }
    sim_node_current = before;
    if (node->crashing) { /* It crashed in the middle of a write */
        sim_node_crash(node);
    } else if (node->reopens) {
        sim_node_stop(node);
        sim_node_start(node, false);
    }
}

int sim_node_submit(struct sim_node *node, struct replica_operation *operation)
{
    struct sim_node *before = enter(node);
    int status = replica_submit(node->replica, operation);

    node->woken = node->woken || status == 0;
    sim_node_current = before;
    return status;
}

bool sim_node_is_leader(const struct sim_node *node)
{
    struct sim_node *before = enter((struct sim_node *)(uintptr_t)node);
    bool leads = node->running && !node->failed && replica_is_leader(node->replica);

    sim_node_current = before;
    return leads;
}

bool sim_node_has_lease(const struct sim_node *node)
{
    if (node->world->story->defect == SIM_DEFECT_READ_BY_TRUST) {
        return sim_node_is_leader(node);
    }
    return node->running && !node->failed &&
           node->world->now_ms + node->clock_ahead_ms < node->replica->read_lease.until_ms;
}

bool sim_node_lease_use(struct sim_node *node)
{
    struct sim_node *before = enter(node);
    const bool holds = node->running && !node->failed && replica_has_read_lease(node->replica);

    sim_node_current = before;
    return node->world->story->defect == SIM_DEFECT_READ_BY_TRUST ? sim_node_has_lease(node)
                                                                  : holds;
}

void sim_node_status(const struct sim_node *node, struct replica_status *ret_status)
{
    struct sim_node *before = enter((struct sim_node *)(uintptr_t)node);

    replica_status(node->replica, ret_status);
    sim_node_current = before;
}
