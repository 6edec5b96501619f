/* Start and stop of a replica, and the functions for other threads. The rest runs on the Raft loop:
 * loop.c.
 *
 * The caller's thread loads everything and opens the peer port. Only then does the Raft thread
 * begin. A start that fails closes everything again, through the loop. */
#include "cluster/replica/replica_private.h"

#include "base/file.h"
#include "cluster/raft/backend.h"
#include "cluster/raft/takeover/takeover.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/recent_changes.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/moved_members.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/members/priority.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/members/wrong_data.h"
#include "cluster/replica/messages/forward/client.h"
#include "cluster/replica/messages/forward/server.h"
#include "cluster/replica/messages/member_rpc.h"
#include "cluster/replica/parts.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/repair/repair.h"
#include "cluster/replica/transfer/manifest.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/packer.h"
#include "runtime/access_trace/trace.h"
#include "runtime/log.h"
#include "runtime/memory_budget.h"
#include "security/tls/tls.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

/* ---- Starting and stopping ---- */

/* Where the strings are in struct replica_options. The replica owns a copy of each. */
#define TEXT(name) offsetof(struct replica_options, name)
static const size_t option_texts[] = {
    TEXT(directory),    TEXT(former_directory), TEXT(identity_path),    TEXT(name),
    TEXT(raft_address), TEXT(raft_listen),      TEXT(http_address),     TEXT(version),
    TEXT(founder),      TEXT(manifest_path),    TEXT(history_directory)};
#define N_TEXTS (sizeof(option_texts) / sizeof(option_texts[0]))

static const char **option_text(struct replica_options *options, size_t i)
{
    return (const char **)(void *)((char *)options + option_texts[i]);
}

static int options_copy(struct replica_options *copy, const struct replica_options *options)
{
    int result = 0;
    *copy = *options;
    copy->founder = options->founder != NULL ? options->founder : "";
    for (size_t i = 0; i < N_TEXTS; i++) {
        const char **text = option_text(copy, i);
        if (*text != NULL && (*text = strdup(*text)) == NULL) {
            result = -1;
        }
    }
    return result;
}

static void replica_free(struct replica *replica)
{
    if (replica->state != NULL) {
        state_close(replica->state);
    }
    recent_changes_free(replica->recent);
    quotas_close(replica);
    queue_close(&replica->queue);
    batcher_close(replica);
    packer_close(replica->packer);
    forward_client_close(replica);
    forward_server_close(replica);
    member_rpc_close(replica->rpc);
    history_sharing_close(replica->sharing);
    repair_free(replica->repair);
    for (size_t i = 0; i < N_TEXTS; i++) {
        free((char *)(uintptr_t)*option_text(&replica->options, i));
    }
    status_close(&replica->status);
    moved_close(replica->moved);
    parts_free(replica);
    free(replica);
}

static struct replica *replica_new(const struct replica_options *options)
{
    struct replica *replica = calloc(1, sizeof(*replica));
    if (replica == NULL) {
        return NULL;
    }
    if (!parts_allocate(replica)) {
        free(replica);
        return NULL;
    }
    status_open(&replica->status);
    moved_open(replica->moved);
    packer_open(replica->packer);
    replica->tiers = options->tiers;
    forward_server_open(replica);
    replica->repair = repair_new(replica);
    replica->recent =
        recent_changes_new(options->tiers, memory_budget_recent(options->log_cache_bytes));
    if (quotas_open(replica) != 0 || replica->repair == NULL || replica->recent == NULL ||
        options_copy(&replica->options, options) != 0 ||
        queue_open(&replica->queue, options) != 0 || batcher_open(replica) != 0 ||
        member_rpc_open(replica->rpc) != 0 || history_sharing_open(replica->sharing) != 0) {
        replica_free(replica);
        return NULL;
    }
    return replica;
}

/* If the state was received from another node, makes the Raft log fit it. If the log lacks the last
 * entry that the state includes, the log is replaced by an empty one that begins after that entry.
 * Every start checks this, because a crash may come between the switch to the new state and this
 * step. */
static int log_continue_state(struct replica *replica, char *error_text, size_t error_text_size)
{
    const char *path = replica->options.manifest_path;
    if (path == NULL) {
        return 0;
    }
    struct manifest manifest;
    int rv = manifest_load(path, &manifest);
    if (rv == RAFT_NOTFOUND) {
        return 0;
    }
    if (rv != 0) {
        snprintf(error_text, error_text_size, "%s: %s", path,
                 rv == RAFT_IOERR ? strerror(errno) : raft_strerror(rv));
        return -1;
    }
    if (!backend_knows(replica->backend, manifest.index, manifest.term)) {
        struct segment_base base = {.index = manifest.index,
                                    .term = manifest.term,
                                    .configuration = manifest.configuration,
                                    .configuration_index = manifest.configuration_index,
                                    .cluster_id = manifest.cluster_id};
        rv = backend_restart(replica->backend, &base);
        if (rv != 0) {
            snprintf(error_text, error_text_size, "%s: the log cannot follow the state: %s (%s)",
                     replica->options.directory, raft_strerror(rv), replica->backend->io.errmsg);
        } else {
            log_info("log replaced: it continues the state that was received",
                     LOG_U64("index", manifest.index));
        }
    }
    manifest_close(&manifest);
    return rv == 0 ? 0 : -1;
}

/* Whether the state was restored from a backup, and no cluster has been founded with it yet. */
static bool is_restored(const struct replica *replica)
{
    uint64_t source = replica->options.restored_cluster_id;
    return source != 0 && replica->identity.cluster_id == 0 &&
           state_cluster_id(replica->state) == source;
}

/* If the state was restored from a backup, records in the identity file that a recovery has begun.
 * The node then goes on as after the loss of all other members (members/recovery.c): once it leads,
 * the cluster gets a new id, and loses its old members. */
static int restored_identity_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    const char *path = replica->options.identity_path;
    if (is_restored(replica) && replica->identity.recovery != IDENTITY_RECOVERY_BEGUN &&
        identity_change(path, &replica->identity, 0, IDENTITY_RECOVERY_BEGUN) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", path, strerror(errno));
        return -1;
    }
    return 0;
}

/* Builds a configuration with this node as the only voter. The caller closes it, also after a
 * failure. */
static int first_configuration_make(const struct replica *replica, unsigned initial_voters,
                                    struct raft_configuration *ret_configuration)
{
    raft_configuration_init(ret_configuration);
    const int rv = raft_configuration_add(ret_configuration, replica->identity.raft_id,
                                          replica->options.raft_address, RAFT_VOTER);
    if (rv != 0) {
        return rv;
    }
    return forming_mark_add(ret_configuration, initial_voters);
}

/* Begins the log after the restored state, with this node as the only voter. */
static int restored_log_begin(struct replica *replica, raft_index applied)
{
    struct segment_base base = {.index = applied,
                                .term = 1,
                                .configuration_index = applied,
                                .cluster_id = replica->options.restored_cluster_id};
    int rv =
        first_configuration_make(replica, replica->options.initial_voters, &base.configuration);
    if (rv == 0) {
        rv = backend_restart(replica->backend, &base);
    }
    raft_configuration_close(&base.configuration);
    return rv;
}

/* Makes this node the only voter, if it is to form a cluster. Only an entirely new node may. A
 * directory that lost its log must not found another cluster under the same identity. */
static int configure_alone(struct replica *replica, raft_index applied)
{
    bool founds = replica->options.bootstrap && applied == 0 && replica->identity.cluster_id == 0 &&
                  backend_is_new(replica->backend);
    if (!replica->recovery->due && !founds) {
        return 0;
    }
    struct raft_configuration only;
    int rv = first_configuration_make(replica, founds ? replica->options.initial_voters : 1, &only);
    if (rv == 0) {
        rv = backend_configure(replica->backend, &only);
    }
    raft_configuration_close(&only);
    return rv;
}

/* Opens the log, prepares it for a received, restored or new state if necessary, and initializes
 * the Raft driver. Returns 0, or -1 and sets error_text. */
static int driver_open(struct replica *replica, raft_index applied, char *error_text,
                       size_t error_text_size)
{
    if (backend_open_around(replica->options.bad_blocks, replica->backend, &replica->loop.uv,
                            replica->options.directory, replica->state, applied,
                            replica->options.log_cache_bytes, error_text, error_text_size) != 0) {
        return -1;
    }
    replica->stage = REPLICA_STAGE_BACKEND;
    if (log_continue_state(replica, error_text, error_text_size) != 0 ||
        (!is_restored(replica) && own_member_recall(replica, error_text, error_text_size) != 0) ||
        (!replica->has_wrong_data && recovery_open(replica, error_text, error_text_size) != 0)) {
        return -1;
    }
    int rv;
    if (is_restored(replica) && backend_is_new(replica->backend)) {
        rv = restored_log_begin(replica, applied);
    } else {
        rv = configure_alone(replica, applied);
    }
    if (rv == 0) {
        struct driver_options options = {
            .id = replica->identity.raft_id,
            .address = replica->options.raft_address,
            .election_timeout_ms = replica->options.election_timeout_ms,
            .adapts_patience = replica->options.adapts_patience,
            .heartbeat_ms = replica->options.heartbeat_ms,
            .seed = (unsigned)(uv_hrtime() ^ replica->identity.incarnation),
            .applied = applied,
            .lost = {replica->backend->lost.index, replica->backend->lost.term}};
        rv = driver_init(&replica->driver, &replica->backend->io, &options,
                         &replica_loop_driver_callbacks, replica);
    }
    if (rv != 0) {
        snprintf(error_text, error_text_size, "%s: %s (%s)", replica->options.directory,
                 raft_strerror(rv), replica->backend->io.errmsg);
        return -1;
    }
    replica->stage = REPLICA_STAGE_DRIVER;
    return 0;
}

/* Converts the log and the identity file of release 0.1 to the current formats. The identity is
 * converted before the new log takes effect, so by then release 0.1 refuses the directory. */
static int former_log_open(struct replica *replica, raft_index applied, char *error_text,
                           size_t error_text_size)
{
    const struct replica_options *options = &replica->options;
    const char *former = options->former_directory;
    if (former != NULL &&
        takeover_write(former, options->directory, replica->state, applied,
                       options->log_cache_bytes, error_text, error_text_size) != 0) {
        return -1;
    }
    if (identity_upgrade(options->identity_path, &replica->identity) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", options->identity_path, strerror(errno));
        return -1;
    }
    if (former == NULL) {
        return 0;
    }
    return takeover_finish(former, options->directory, error_text, error_text_size);
}

/* Opens the log and the history, and starts the Raft driver. If the data directory is fit to act as
 * this member, it then accepts peers. Returns 0, or -1 and sets error_text. */
static int raft_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    if (own_member_check_copy(replica, error_text, error_text_size) != 0 ||
        restored_identity_open(replica, error_text, error_text_size) != 0 ||
        former_log_open(replica, position.index, error_text, error_text_size) != 0 ||
        driver_open(replica, position.index, error_text, error_text_size) != 0) {
        return -1;
    }
    timekeeper_publish(replica);
    transfer_fetch_open(replica);
    /* Open the history before the driver starts. The driver applies entries at once, and the
     * history must record the results of their commands. */
    if (history_feed_open(replica) != 0) {
        snprintf(error_text, error_text_size, "the history's thread cannot be started");
        return -1;
    }
    const int error = eraser_open(replica);
    if (error != 0) {
        snprintf(error_text, error_text_size, "the state cannot be read: %s",
                 tiers_strerror(error));
        return -1;
    }
    replica_loop_hooks_set(replica);
    /* Treat all entries that driver_start applies as replayed from before the restart, not as new
     * changes. */
    replica->loop.replayed_index = replica->loop.replayed_term = UINT64_MAX;
    uv_update_time(&replica->loop.uv);
    char reason[400];
    if (driver_start(&replica->driver, reason, sizeof(reason)) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", replica->options.directory, reason);
        return -1;
    }
    if (replica->has_wrong_data) {
        /* Keep the process running, so that operators can ask it what is wrong. */
        replica->options.on_failed = NULL;
        driver_fail(&replica->driver, "the data directory is not the member's");
        return 0;
    }
    if (replica->driver.disk_term == 0 && replica->identity.cluster_id != 0) {
        /* The record of the node's last vote was lost with the log. Refuse to start, or the node
         * could vote twice in one term. */
        snprintf(error_text, error_text_size,
                 "%s: this node belongs to cluster %" PRIx64
                 ", but its log is gone. Is a disk not mounted? If the log is lost, join under "
                 "another name, with data-dir and cold-dir empty",
                 replica->options.directory, replica->identity.cluster_id);
        return -1;
    }
    if (own_member_check_copy(replica, error_text, error_text_size) != 0 ||
        recovery_resume(replica, error_text, error_text_size) != 0) {
        return -1;
    }
    if (!replica_loop_replay_bound(replica)) {
        snprintf(error_text, error_text_size, "access trace: out of memory");
        return -1;
    }
    agreement_open(replica);
    int rv = wire_start(replica->wire, replica->identity.raft_id, replica->options.raft_address);
    if (rv != 0) {
        snprintf(error_text, error_text_size, "cannot listen for peers: %s", uv_strerror(rv));
        return -1;
    }
    return 0;
}

/* Checks that the certificate for peers names this node, because peers refuse a node whose
 * certificate has another name. Returns 0, or -1 and sets error_text. */
static int certificate_check(struct tls *tls, const char *name, char *error_text,
                             size_t error_text_size)
{
    if (tls_mode(tls, TLS_PEERS) == TLS_OFF || tls_claim_node(tls, name)) {
        return 0;
    }
    const struct tls_side_options *peers = tls_side_options(tls, TLS_PEERS);
    snprintf(error_text, error_text_size,
             "%s is not a certificate of this node, %s. It needs the DNS name %s" TLS_NODE_SUFFIX
             " and the signature of the peers' authority: `tierkv certificates node %s` makes one",
             peers->certificate, name, name, name);
    return -1;
}

/* Opens or creates the identity file. For a new directory, the name is checked against the
 * certificate before it is stored, because it can never change. */
static int own_identity_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    const struct replica_options *options = &replica->options;
    const int found = file_exists(options->identity_path, error_text, error_text_size);
    if (found < 0) {
        return -1;
    }
    const bool is_new = found == 0;
    char certified[TLS_NAME_BYTES];
    const char *given = is_new && *options->name == '\0' && tls_node_name(options->tls, certified)
                            ? certified
                            : options->name;
    const char *name = *given != '\0' ? given : IDENTITY_NAME_DEFAULT;
    if (is_new && identity_name_valid(name) &&
        certificate_check(options->tls, name, error_text, error_text_size) != 0) {
        return -1;
    }
    if (identity_open(options->identity_path, given, &replica->identity, error_text,
                      error_text_size) != 0) {
        return -1;
    }
    return certificate_check(options->tls, replica->identity.name, error_text, error_text_size);
}

/* Opens the identity and the state, which need no event loop. */
static int files_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    const struct replica_options *options = &replica->options;
    if (own_identity_open(replica, error_text, error_text_size) != 0 ||
        wrong_data_open(replica, error_text, error_text_size) != 0) {
        return -1;
    }
    own_member_open(replica);
    if (getrandom(&replica->run, sizeof(replica->run), 0) < 0) {
        replica->run = uv_hrtime();
    }
    int rv = state_open(options->tiers, &replica->state);
    if (rv != 0) {
        snprintf(error_text, error_text_size, "the state cannot be read: %s", tiers_strerror(rv));
        return -1;
    }
    if (options->follows_salvage) {
        state_salvage_follow(replica->state);
    }
    return 0;
}

static int loop_and_peers_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    int rv = uv_loop_init(&replica->loop.uv);
    if (rv == 0) {
        replica->stage = REPLICA_STAGE_LOOP;
        rv = replica_loop_open(replica);
    }
    if (rv != 0) {
        snprintf(error_text, error_text_size, "event loop: %s", uv_strerror(rv));
        return -1;
    }
    replica->stage = REPLICA_STAGE_HANDLES;
    repair_start(replica->repair);
    if (wire_open(&replica->loop.uv, replica->options.raft_listen, replica->options.tls,
                  &replica_loop_wire_callbacks, replica, &replica->wire, error_text,
                  error_text_size) != 0) {
        return -1;
    }
    replica->stage = REPLICA_STAGE_WIRE;
    return 0;
}

/* Closes everything that a failed start had opened. */
static void loop_take_down(struct replica *replica)
{
    enum replica_stage stage = replica->stage;
    if (stage == REPLICA_STAGE_NONE) {
        return;
    }
    if (stage >= REPLICA_STAGE_DRIVER) {
        driver_stop(&replica->driver);
    }
    if (stage >= REPLICA_STAGE_WIRE) {
        wire_close(replica->wire);
    }
    if (stage >= REPLICA_STAGE_BACKEND) {
        backend_close(replica->backend);
    }
    if (stage >= REPLICA_STAGE_DRIVER) {
        driver_close(&replica->driver);
    }
    if (stage >= REPLICA_STAGE_HANDLES) {
        replica_loop_close(replica);
    }
    uv_run(&replica->loop.uv, UV_RUN_DEFAULT);
}

static void loop_end(struct replica *replica)
{
    if (replica->stage == REPLICA_STAGE_NONE) {
        return;
    }
    access_lane_close(replica->loop.trace);
    int rv = uv_loop_close(&replica->loop.uv);
    assert(rv == 0);
    (void)rv;
}

int replica_start(const struct replica_options *options, struct replica **ret_replica,
                  char *error_text, size_t error_text_size)
{
    struct replica *replica = replica_new(options);
    if (replica == NULL) {
        snprintf(error_text, error_text_size, "out of memory");
        return -1;
    }
    if (files_open(replica, error_text, error_text_size) != 0 ||
        loop_and_peers_open(replica, error_text, error_text_size) != 0 ||
        raft_open(replica, error_text, error_text_size) != 0) {
        goto fail;
    }
    replica->was_member = replica->identity.cluster_id != 0 && own_member_is_known(replica);
    status_publish(replica);
    if (thread_start(&replica->thread, "raft", replica_loop_run, replica) != 0) {
        snprintf(error_text, error_text_size, "thread: %s", strerror(errno));
        goto fail;
    }
    *ret_replica = replica;
    return 0;
fail:
    history_feed_stop(replica, 0);
    loop_take_down(replica);
    history_feed_close(replica);
    loop_end(replica);
    replica_free(replica);
    return -1;
}

void replica_stop(struct replica *replica)
{
    /* Stop applying log entries before stopping the history (the archive of past changes). An entry
     * that is applied after the history has stopped would prevent the storage engine's last flush.
     */
    replica_loop_freeze(replica);
    history_feed_stop(replica, HISTORY_FEED_STOP_MS);
    replica_loop_stop(replica);
    thread_join(&replica->thread);
    history_feed_close(replica);
    loop_end(replica);
    replica_free(replica);
}

/* ---- Called by other threads ---- */

/* Whether this node has the role of leader, even if it does not count as one during a
 * handover. That handover may still fail. */
static bool has_leader_role(const struct replica *replica)
{
    struct replica_status status;
    replica_status(replica, &status);
    return status.role == REPLICA_LEADER;
}

static bool has_other_voter(const struct replica *replica)
{
    struct replica_status status;
    replica_status(replica, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].role == REPLICA_MEMBER_VOTER &&
            status.members[i].raft_id != replica->identity.raft_id) {
            return true;
        }
    }
    return false;
}

bool replica_hand_over(struct replica *replica)
{
    struct replica_change change = {0};
    struct replica_operation *operation = replica_change_new(REPLICA_TRANSFER, &change);
    struct inbox *reply = inbox_new();
    bool done = false;
    priority_withdraw(replica);
    if (operation != NULL && reply != NULL && has_leader_role(replica) &&
        has_other_voter(replica)) {
        operation->reply = reply;
        if (replica_submit(replica, operation) == 0) {
            /* Wait without a timeout: the Raft loop returns the operation soon after its deadline
             * at the latest. */
            struct pollfd readable = {.fd = inbox_fd(reply), .events = POLLIN};
            while (inbox_take(reply) == NULL) {
                poll(&readable, 1, -1);
            }
            done = operation->status == 0 || operation->status == REPLICA_NOT_LEADER;
        }
    } else {
        done = !has_leader_role(replica);
    }
    replica_operation_free(operation);
    inbox_free(reply);
    return done;
}

void replica_on_tiers_ready(struct replica *replica)
{
    replica_loop_wake(replica); /* The loop then resumes applying entries */
}

const char *replica_name(const struct replica *replica)
{
    return replica->identity.name;
}

uint64_t replica_raft_id(const struct replica *replica)
{
    return replica->identity.raft_id;
}

uint64_t replica_incarnation(const struct replica *replica)
{
    return replica->identity.incarnation;
}

bool replica_was_member(const struct replica *replica)
{
    return replica->was_member;
}

struct catalog_registry *replica_catalog(const struct replica *replica)
{
    return state_catalog(replica->state);
}

struct published *replica_rules(const struct replica *replica)
{
    return state_rules_published(replica->state);
}

struct grants_registry *replica_grants(const struct replica *replica)
{
    return state_grants(replica->state);
}
