/* Opens and closes a node's directories, ports, storage engine and replica, and implements the
 * callbacks of the engine and the replica. */
#include "node/node.h"

#include "base/cluster_version_table.h"
#include "base/number.h"
#include "cluster/replica/members/old_members.h"
#include "cluster/replica/transfer/rebuild.h"
#include "core/monitor/top.h"
#include "core/storage/salvage.h"
#include "node/boot_id.h"
#include "node/directory/restore.h"
#include "node/directory/set_aside.h"
#include "node/tracing.h"
#include "runtime/listeners.h"
#include "runtime/log.h"
#include "runtime/service.h"
#include "runtime/signals.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define ERROR_TEXT_BYTES 768

/* While the history has many old files to delete, it may take memory_bytes divided by this. */
#define HISTORY_MEMORY_SHARE 12

void node_enter(struct node *node, enum node_state state)
{
    switch (state) {
    case NODE_OPENING:
        assert(node->state == NODE_CLOSED);
        break;
    case NODE_CHECKING:
    case NODE_REBUILDING:
    case NODE_SALVAGING:
        assert(node->state == NODE_OPENING && node->datadir_opened);
        assert(node->storage.tiers == NULL && node->replica == NULL);
        assert(state == NODE_SALVAGING || node->damage.finding != DAMAGE_FINDING_NOTHING);
        break;
    case NODE_SERVING:
    case NODE_ISOLATED:
        assert(node->state == NODE_OPENING);
        assert(node->storage.tiers != NULL && node->replica != NULL);
        break;
    case NODE_CLOSING:
        assert(node->state != NODE_CLOSED && node->state != NODE_CLOSING);
        break;
    case NODE_CLOSED:
        assert(node->state == NODE_CLOSING && !node->datadir_opened);
        assert(node->storage.tiers == NULL && node->replica == NULL);
        break;
    }
    node->state = state;
}

int node_fail(const char *what, const char *reason)
{
    log_error(what, LOG_TEXT("reason", reason));
    return -1;
}

/* ---- Callbacks of the engine and the replica ----
 *
 * These functions run on whichever thread of the engine or the replica calls them. They record
 * damage in node->damage, and triage_turn() reacts to it later on the main thread.
 */

static void on_tiers_stopped(void *context, enum tiers_finding found, const char *reason)
{
    if (found == TIERS_FOUND_OTHER) {
        service_fail("tiers", reason);
    }
    damage_note_report(&((struct node *)context)->damage, damage_finding_of(found, 0), "tiers",
                       reason);
}

static void on_replica_damaged(void *context, const char *reason)
{
    struct node *node = context;
    tiers_apply_abandon(node->storage.tiers);
    const bool is_unread = tiers_finding(node->storage.tiers) == TIERS_FOUND_READ_ERROR;
    damage_note_report(&node->damage,
                       is_unread ? DAMAGE_FINDING_READ_ERROR : DAMAGE_FINDING_DAMAGED_STATE, "raft",
                       reason);
}

/* Handles a failure of the Raft replica. The replica also fails when the storage engine stops
 * because of damaged data. If such damage is known, the node closes and opens again to deal with
 * it. Any other failure ends the process. That includes a failure while the node fetches all data
 * from another member (a rebuild), when no engine is open. */
static void on_replica_failed(void *context, const char *reason)
{
    const struct node *node = context;
    const enum tiers_finding found =
        node->storage.tiers != NULL ? tiers_finding(node->storage.tiers) : TIERS_FOUND_OTHER;
    if (found == TIERS_FOUND_OTHER ||
        (found == TIERS_FOUND_NOTHING && node->damage.finding == DAMAGE_FINDING_NOTHING)) {
        service_fail("raft", reason);
    }
    on_replica_damaged(context, reason);
}

static void on_upgraded(void *context, unsigned cluster_version)
{
    struct node *node = context;
    char error_text[ERROR_TEXT_BYTES] = "";
    if (datadir_upgrade(&node->datadir, cluster_version, error_text, sizeof(error_text)) != 0) {
        log_warning("data directory not marked as upgraded", LOG_TEXT("reason", error_text));
    }
}

/* Records this member's name and cluster in the cold directory, and logs a failure. Returns false
 * only if the node is in no cluster yet. */
static bool directory_sign(const struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    const int result = datadir_sign(&node->datadir, error_text, sizeof(error_text));
    if (result < 0) {
        log_warning("directories not marked as this node's", LOG_TEXT("reason", error_text));
    }
    return result != DATADIR_NO_CLUSTER;
}

static bool directory_sign_later(void *context)
{
    const struct node *node = context;
    return node->signs_later && directory_sign(node);
}

/* ---- Choosing and changing the size limits of the tiers ---- */

/* Returns the amount of unflushed writes at which the node pauses applying the log. The default is
 * half of the hot tier, but capped, so that a large hot tier does not make crash recovery slow. */
static uint64_t dirty_bytes_max(const struct node *node)
{
    const uint64_t most = 128ull << 20;
    if (node->config.dirty_bytes_max != 0) {
        return node->config.dirty_bytes_max;
    }
    return node->memory.hot.bytes / 2 < most ? node->memory.hot.bytes / 2 : most;
}

/* Returns the size of the warm tier. Logs the size if it was lowered to fit the disk. */
static uint64_t warm_bytes_fit(const struct node *node)
{
    const uint64_t bytes = warm_size_choose(&node->config, &node->volume);
    if (bytes < node->config.warm_bytes) {
        log_info("warm_bytes fitted to the disk of data_dir", LOG_U64("warm_bytes", bytes),
                 LOG_U64("room_bytes", node->volume.room_bytes));
    }
    return bytes;
}

int node_resize(void *context, char *error_text, size_t error_text_size)
{
    struct node *node = context;
    const struct config *config = &node->config;
    const struct memory_budget before = node->memory;

    if (node->storage.tiers == NULL) {
        return 0; /* The engine is closed. The new settings take effect when the node reopens. */
    }
    if (memory_reshare(config, node->capacity.loops, &node->memory, error_text, error_text_size) !=
        0) {
        return -1;
    }
    const struct storage_place place = {.hot_bytes = node->memory.hot.bytes,
                                        .warm_bytes = warm_bytes_fit(node),
                                        .dirty_bytes_max = dirty_bytes_max(node)};
    if (storage_resize(&node->storage, config, &place, error_text, error_text_size) != 0) {
        node->memory = before;
        return -1;
    }
    warm_size_check(config, node->storage.tiers, place.warm_bytes);
    return 0;
}

/* ---- Options and state transfer callbacks for the replica ---- */

static bool state_find(void *context, struct replica_state_paths *ret_paths)
{
    const struct node *node = context;
    return datadir_next_find(&node->datadir, ret_paths);
}

static int state_begin(void *context, struct replica_state_paths *ret_paths, char *error_text,
                       size_t error_text_size)
{
    struct node *node = context;
    return datadir_next(&node->datadir, ret_paths, error_text, error_text_size);
}

static int state_commit(void *context, char *error_text, size_t error_text_size)
{
    const struct node *node = context;
    return datadir_next_commit(&node->datadir, error_text, error_text_size);
}

/* Called when a complete copy of the data has arrived from another member. Asks the main thread to
 * reopen the node, which then runs on that copy. */
static void state_received(void *)
{
    signals_reopen();
}

static bool on_neighbour_ask(void *context, const char *http_address,
                             struct replica_neighbour *ret_neighbour)
{
    struct node *node = context;
    return joining_neighbour_ask(&node->joining, http_address, ret_neighbour);
}

struct replica_options node_replica_options(struct node *node)
{
    const struct config *config = &node->config;
    struct replica_options options = {
        .directory = node->datadir.log_path,
        .former_directory = node->datadir.former_log_path,
        .identity_path = node->datadir.identity_path,
        .bad_blocks = &node->bad_blocks,
        .name = config->node_id,
        .raft_address = node->addresses.raft_told,
        .raft_listen = node->addresses.raft.listen,
        .http_address = node->addresses.http_told,
        .version = TIERKV_VERSION,
        .excludes_previous_release = !datadir_fits_previous_release(&node->datadir),
        .bootstrap = joining_bootstraps(&node->joining),
        .founder = node->joining.founder,
        .initial_voters = node->joining.initial_voters,
        .joins_as_observer = config->observer,
        .awaits_restore = *config->restore != '\0' && !node->restored,
        .force_new_cluster = config->force_new_cluster,
        .restored_cluster_id = node->restored_cluster_id,
        .boot_id = boot_id_read(),
        .neighbour_ask = on_neighbour_ask,
        .key_written = top_write_add,
        .election_timeout_ms = config_election_timeout_ms(config),
        .adapts_patience = config->election_timeout == 0,
        .heartbeat_ms = (uint32_t)config->heartbeat,
        .leader_priority = (unsigned)config->leader_priority,
        .operations_max = (uint32_t)config->operations_max,
        .operations_bytes_max = node->memory.operations.bytes,
        .entry_bytes_max = config->entry_bytes_max,
        .entries_in_flight_max = (uint32_t)config->entries_in_flight_max,
        /* A follower gives up a forwarded write after eight election timeouts. */
        .delete_wait_ms_max = (uint32_t)number_min(config->request_timeout / 3,
                                                   3 * config_election_timeout_ms(config)),
        .log_compression = config->log_compression,
        .log_cache_bytes = number_min(node->memory.log_cache.bytes,
                                      warm_volume_log_cache_max(config, &node->volume)),
        .disk_free_bytes_min = config->disk_free_bytes_min,
        .cold_is_apart = node->volume.cold_is_apart,
        .history_directory = node->datadir.history_path,
        .history_bytes = config->history_bytes,
        .history_age_ms = config->history_age,
        .history_memory_bytes = memory_bytes_of(config) / HISTORY_MEMORY_SHARE,
        .tiers = node->storage.tiers,
        .audit = node->protection.audit,
        .trace = node->trace,
        .tls = node->protection.tls,
        .transfer_bytes_per_second_max = config->transfer_bytes_per_second_max,
        .log_retained_bytes = config->log_retained_bytes,
        .transfer_log_bytes_max = config->transfer_log_bytes_max,
        .manifest_path = node->datadir.live.manifest,
        .state_begin = state_begin,
        .warm_map_bytes = storage_map_bytes(config),
        .state_find = state_find,
        .state_commit = state_commit,
        .state_received = state_received,
        .on_upgraded = on_upgraded,
        .rebuilds = node->rebuilds,
        .scrub_interval_ms = config->scrub_interval,
        .scrub_bytes_per_second_max = config->scrub_bytes_per_second_max,
        .on_damaged = on_replica_damaged,
        .on_failed = on_replica_failed,
        .context = node,
    };
    memcpy(options.etcd_address, node->addresses.etcd_told, sizeof(options.etcd_address));
    return options;
}

/* ---- Opening and closing the parts of a node ---- */

int node_protection_open(struct node *node)
{
    const struct config *config = &node->config;
    char error_text[ERROR_TEXT_BYTES] = "";
    if (protection_open(&node->protection, config, error_text, sizeof(error_text)) != 0) {
        return node_fail("security not set up", error_text);
    }
    joining_prepare(&node->joining, config, node->protection.tls);
    return 0;
}

/* Takes over a directory from a cluster of an old release, which must be upgraded as a whole. While
 * a member still runs such a release, fails and leaves the data as it is. Otherwise marks the
 * directory as this release's, before the engine writes to it. No earlier release opens it then, and
 * after a restart this node still talks to none. */
static int old_directory_take(struct node *node, const struct replica_options *options)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    if (old_members_find(options, error_text, sizeof(error_text))) {
        return node_fail("cluster not upgraded", error_text);
    }
    if (datadir_upgrade(&node->datadir, CLUSTER_VERSION_NOW, error_text, sizeof(error_text)) != 0) {
        return node_fail("data directory not opened", error_text);
    }
    return 0;
}

/* Restores a backup if the settings name one, and opens the data directory. Fails if the node's
 * identity file is needed but missing. */
static int directory_open(struct node *node)
{
    const struct config *config = &node->config;
    char error_text[ERROR_TEXT_BYTES] = "";
    if (*config->restore != '\0' && !node->restored &&
        restore_run(config, node->joining.founds, error_text, sizeof(error_text)) != 0) {
        return node_fail("backup not restored", error_text);
    }
    if (restore_source(config->data_dir, &node->restored_cluster_id, error_text,
                       sizeof(error_text)) != 0) {
        return node_fail("data directory not opened", error_text);
    }
    node->restored = node->restored_cluster_id != 0;
    const bool is_forced = config->force_new_cluster && !set_aside_is_spent(config->data_dir);
    if ((is_forced ? datadir_open_forced : datadir_open)(config->data_dir, config->cold_dir,
                                                         &node->datadir, error_text,
                                                         sizeof(error_text)) != 0) {
        return node_fail("data directory not opened", error_text);
    }
    node->datadir_opened = true;
    node->volume = warm_volume_measure(config);
    const struct replica_options options = node_replica_options(node);
    if (rebuild_lacks_identity(&options) != 0) {
        snprintf(
            error_text, sizeof(error_text),
            "%s is missing, and the log does not name this node as the only voter: check node-id, "
            "or put that file back. If it is lost, --rejoin gets all data from the other nodes",
            options.identity_path);
        return node_fail("data directory not opened", error_text);
    }
    if (datadir_is_old(&node->datadir) && old_directory_take(node, &options) != 0) {
        return -1;
    }
    return 0;
}

int node_place_open(struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    if (directory_open(node) != 0) {
        return -1;
    }
    const char *what =
        addresses_open(&node->addresses, &node->config, error_text, sizeof(error_text));
    if (what != NULL) {
        return node_fail(what, error_text);
    }
    /* The trace stays open when the node reopens. */
    if (node->trace == NULL && tracing_open(&node->config, &node->datadir, &node->trace, error_text,
                                            sizeof(error_text)) != 0) {
        return node_fail("access trace not opened", error_text);
    }
    return 0;
}

/* Opens the engine. For force_new_cluster, first makes the cold segments fit the index. */
static enum tiers_finding node_engine_open(struct node *node, const struct storage_place *place,
                                           char *ret_reason, size_t size)
{
    const struct config *config = &node->config;
    if (node->datadir.sets_aside && !storage_lacks_index(place->warm_path, ret_reason, size)) {
        (void)salvage_pages_restore(place->warm_path);
        const enum tiers_finding found =
            set_aside_segments(&node->datadir, storage_map_bytes(config), ret_reason, size);
        if (found != TIERS_FOUND_NOTHING) {
            return found;
        }
    }
    const enum tiers_finding found = storage_open(&node->storage, config, place, ret_reason, size);
    if (node->storage.tiers != NULL) {
        warm_size_check(config, node->storage.tiers, place->warm_bytes);
    }
    if ((found == TIERS_FOUND_MISMATCH || found == TIERS_FOUND_NO_SEGMENTS) &&
        !config->force_new_cluster) {
        set_aside_arm(config->data_dir);
        const size_t n = strlen(ret_reason);
        snprintf(ret_reason + n, size - n, ". " DATADIR_SNAPSHOT_ADVICE);
    }
    return found;
}

enum damage_finding node_tiers_open(struct node *node, char *ret_reason, size_t size)
{
    const struct storage_place place = {.warm_path = node->datadir.live.warm,
                                        .cold_path = node->datadir.live.cold,
                                        .hot_bytes = node->memory.hot.bytes,
                                        .warm_bytes = warm_bytes_fit(node),
                                        .dirty_bytes_max = dirty_bytes_max(node),
                                        .placement = node->placement,
                                        .cold_chore = directory_sign_later,
                                        .on_stopped = on_tiers_stopped,
                                        .context = node};
    assert(node->datadir_opened && node->storage.tiers == NULL);
    /* Refuse to open if the index is missing but the cold tier's segment files exist. The engine
     * would create an empty index, and would then treat segments that it cannot read as leftovers
     * of a crash. */
    if (storage_lacks_index(place.warm_path, ret_reason, size) &&
        datadir_has_segments(&node->datadir)) {
        const size_t n = strlen(ret_reason);
        snprintf(ret_reason + n, size - n,
                 ", but its cold segments are there. Nothing was changed; put it back, or restore "
                 "a backup");
        return DAMAGE_FINDING_MISMATCH;
    }
    return damage_finding_of(node_engine_open(node, &place, ret_reason, size), 0);
}

/* Marks the data directory and the cold directory as this node's, and removes the history (the
 * earlier versions of keys) if the settings ask for that. Call it after the storage engine has been
 * opened on these directories. Without the marks, the next start checks their content again. A history
 * that stays would keep old secrets against the operator's wish, so that ends the process. */
static void directory_adopt(const struct node *node)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    if (datadir_adopt(&node->datadir, error_text, sizeof(error_text)) != 0) {
        log_warning("directories not marked as this node's", LOG_TEXT("reason", error_text));
    }
    if (node->config.history_remove && node->config.history_bytes == 0 &&
        datadir_history_remove(&node->datadir, error_text, sizeof(error_text)) != 0) {
        const size_t n = strlen(error_text);
        snprintf(error_text + n, sizeof(error_text) - n,
                 ". Correct that, or start without history-remove to keep these files");
        service_fail("history", error_text);
    }
}

enum damage_finding node_replica_open(struct node *node, const struct replica_options *options,
                                      char *ret_reason, size_t size)
{
    assert(options->tiers != NULL && node->replica == NULL);
    directory_adopt(node);
    if (replica_start(options, &node->replica, ret_reason, size) != 0) {
        return rebuild_is_needed(options) ? DAMAGE_FINDING_DAMAGED_STATE : DAMAGE_FINDING_BAD_LOG;
    }
    node->signs_later = !directory_sign(node);
    listeners_close(&node->addresses.raft.reserved);
    storage_lead_to(&node->storage, node->replica);
    joining_await_objection(&node->joining, node->replica);
    return DAMAGE_FINDING_NOTHING;
}

void node_replica_close(struct node *node)
{
    if (node->replica != NULL) {
        storage_lead_to(&node->storage, NULL);
        replica_stop(node->replica);
    }
    node->replica = NULL;
}

void node_place_close(struct node *node)
{
    protection_close(&node->protection);
    if (node->datadir_opened) {
        datadir_close(&node->datadir);
    }
    addresses_release(&node->addresses);
    node->datadir_opened = false;
    node->signs_later = false;
}
