/* Lets a node with unusable data leave its cluster, so that it can join again as an empty node. The
 * steps:
 *
 * - Find the leader of the node's own cluster. Stop if the data has come back meanwhile.
 * - Check that both directories are this member's, can be written, and have room for the leader's
 *   state.
 * - Ask the leader to remove this member.
 * - Delete the node's data.
 *
 * If one of the first three steps fails, nothing is deleted.
 */
#include "node/joining/rejoin.h"

#include "base/error_text.h"
#include "base/file.h"
#include "cluster/replica/replica.h"
#include "cluster/replica/transfer/rebuild.h"
#include "node/directory/data_loss.h"
#include "node/directory/datadir.h"
#include "node/directory/disk_space.h"
#include "node/directory/owner.h"
#include "node/directory/set_aside.h"
#include "node/joining/remote_status.h"
#include "runtime/log.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* Number of attempts to find the leader, half an election timeout apart. If this node was the
 * leader, the others need time to elect a new one. */
#define PROBES_MAX     12
#define ASK_TIMEOUT_MS 1000
/* Timeout of the request to leave, in election timeouts. The leader needs one election timeout to
 * decide that the member is dead. */
#define LEAVE_TIMEOUTS 10
/* A result code: the data is usable again, because its disk was mounted during the search for the
 * leader. */
#define DATA_IS_BACK 1

/* Returns the first cluster ID that a node in `endpoints` reports, or 0 if none does. A node
 * without an identity file can learn its cluster only from these configured addresses. */
static uint64_t cluster_at(struct node_client *node_client, const char *endpoints)
{
    char address[256];
    struct remote_status neighbour;
    while (remote_status_list_next(&endpoints, address, sizeof(address))) {
        if (remote_status_ask(node_client, address, ASK_TIMEOUT_MS, &neighbour) ==
                NODE_CLIENT_ANSWERED &&
            neighbour.cluster_id != 0) {
            return neighbour.cluster_id;
        }
    }
    return 0;
}

/* Tries up to `probes` times to ask the leader whether this node is a member. If `cluster_id` is 0,
 * asks whichever cluster answers at the configured addresses. Returns the ID of the cluster that
 * was asked. */
static uint64_t leader_find(const struct config *config, struct node_client *node_client,
                            uint64_t cluster_id, unsigned probes, struct membership *ret_membership)
{
    char endpoints[2 * 4096 + 2];
    snprintf(endpoints, sizeof(endpoints), "%s%s%s", config->initial_cluster,
             *config->join != '\0' && *config->initial_cluster != '\0' ? "," : "", config->join);
    struct membership_probe_options options = {
        .node_client = node_client, .endpoints = endpoints, .name = config->node_id};
    for (;;) {
        options.cluster_id = cluster_id;
        if (cluster_id == 0) {
            options.cluster_id = cluster_at(node_client, endpoints);
        }
        membership_probe(&options, ret_membership);
        if (ret_membership->type != MEMBERSHIP_UNKNOWN || --probes == 0) {
            return options.cluster_id;
        }
        poll(NULL, 0, (int)config_election_timeout_ms(config) / 2);
    }
}

/* If the node at membership->stranger continues the cluster `cluster_id` after a recovery, asks the
 * leader of that new cluster instead. */
static void successor_find(const struct config *config, struct node_client *node_client,
                           uint64_t cluster_id, struct membership *membership)
{
    struct remote_status stranger;
    if (cluster_id != 0 && *membership->stranger != '\0' &&
        remote_status_ask(node_client, membership->stranger, ASK_TIMEOUT_MS, &stranger) ==
            NODE_CLIENT_ANSWERED &&
        stranger.origin_id == cluster_id) {
        (void)leader_find(config, node_client, stranger.cluster_id, PROBES_MAX, membership);
    }
}

/* Checks that the directory's disk has room for `needed_bytes`. The directory's files count as free
 * space, because the node will delete them. Returns 0, or -1 with ret_reason. */
static int room_compare(const char *directory, const struct disk_space *room, uint64_t needed_bytes,
                        char *ret_reason, size_t size)
{
    const uint64_t bytes = room->free_bytes + disk_space_used_bytes(directory, room->device);
    if (bytes >= needed_bytes) {
        return 0;
    }
    return error_text_print(ret_reason, size,
                            "the disk of %.200s has room for %" PRIu64
                            " MiB, and needs more than %" PRIu64 " MiB",
                            directory, bytes >> 20, needed_bytes >> 20);
}

int rejoin_room_check(const struct config *config, uint64_t warm_bytes, uint64_t cold_bytes,
                      char *ret_reason, size_t size)
{
    char inside[PATH_MAX];
    struct disk_space data, cold;
    snprintf(inside, sizeof(inside), "%s/cold", config->data_dir);
    const char *cold_dir = *config->cold_dir != '\0' ? config->cold_dir : inside;
    const uint64_t data_bytes = warm_bytes + config->disk_free_bytes_min;
    if (!disk_space_find(config->data_dir, &data)) {
        return 0;
    }
    const bool knows_cold = disk_space_find(cold_dir, &cold);
    if (knows_cold ? cold.device == data.device : cold_dir == inside) {
        if (cold_dir != inside) {
            data.free_bytes += disk_space_used_bytes(cold_dir, data.device);
        }
        return room_compare(config->data_dir, &data, data_bytes + cold_bytes, ret_reason, size);
    }
    if (knows_cold && room_compare(cold_dir, &cold, cold_bytes, ret_reason, size) != 0) {
        return -1;
    }
    return room_compare(config->data_dir, &data, data_bytes, ret_reason, size);
}

/* Asks the leader to remove this member, after checking that the node could use its directories
 * afterwards. Returns 0, DATA_IS_BACK, or -1 with ret_reason. */
static int leave_cluster(const struct config *config, struct node_client *node_client,
                         struct datadir_member *member, char *ret_reason, size_t size)
{
    const struct tierkv_node node = {
        .name = config->node_id,
        .http_address = *config->http_address != '\0' ? config->http_address : config->http_listen,
        .raft_address = *config->raft_address != '\0' ? config->raft_address : config->raft_listen};
    const bool had_loss = rejoin_loss(config) != NULL;
    struct membership membership;
    member->cluster_id =
        leader_find(config, node_client, member->cluster_id, PROBES_MAX, &membership);
    if (had_loss && rejoin_loss(config) == NULL) {
        return DATA_IS_BACK;
    }
    /* Directories from different times suggest that the whole cluster went back to snapshots. After
     * any other loss, the rest may be the old cluster's newest data, and stays for the operator. */
    const bool is_apart = datadir_is_apart(config->data_dir, config->cold_dir);
    if (membership.type == MEMBERSHIP_UNKNOWN && is_apart) {
        successor_find(config, node_client, member->cluster_id, &membership);
    }
    if (membership.type == MEMBERSHIP_UNKNOWN) {
        return error_text_print(ret_reason, size, "%s%s%s", membership.stranger,
                                *membership.stranger != '\0' ? " belongs to another cluster"
                                                             : "no leader of its cluster answers",
                                is_apart ? ". " DATADIR_SNAPSHOT_ADVICE : "");
    }
    if (data_loss_member_check(config->data_dir, config->cold_dir, member, ret_reason, size) != 0) {
        return -1;
    }
    /* Ask the leader for the size of its data. Without a response the size stays 0, so the check
     * below only requires disk_free_bytes_min of space. */
    struct remote_status leader = {0};
    (void)remote_status_ask(node_client, membership.leader, ASK_TIMEOUT_MS, &leader);
    if (rejoin_room_check(config, leader.warm_bytes, leader.cold_bytes, ret_reason, size) != 0) {
        return -1;
    }
    return node_client_leave(node_client, membership.leader, &node,
                             LEAVE_TIMEOUTS * config_election_timeout_ms(config), ret_reason, size);
}

static int stored_read(const struct config *config, struct replica_stored *ret_stored,
                       char *error_text, size_t error_text_size)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/node", config->data_dir);
    return replica_stored_read(path, config->node_id, NULL, ret_stored, error_text,
                               error_text_size);
}

enum membership_type rejoin_ask(const struct config *config, struct node_client *node_client)
{
    struct replica_stored stored;
    struct membership membership = {.type = MEMBERSHIP_MEMBER};
    if (config->rejoin && stored_read(config, &stored, NULL, 0) == 0) {
        (void)leader_find(config, node_client, stored.cluster_id, 1, &membership);
    }
    return membership.type;
}

static bool may_have(const struct config *config, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", config->data_dir, name);
    return file_exists(path, NULL, 0) != 0;
}

/* Returns whether this node's data was found to differ from that of the other members. Such data
 * must not be deleted, because it may hold writes that no other member has. */
static bool is_kept_for_operator(const struct config *config)
{
    return may_have(config, "node.differs") && may_have(config, "node.wrong");
}

/* Whether this member has lost only its identity file (`node` in data_dir). *ret_cold then receives
 * the content of the file that names the cold directory's owner. That includes the cluster ID,
 * unless the node had only just joined. */
static bool lacks_identity(const struct config *config, struct owner *ret_cold)
{
    char identity[PATH_MAX], log[PATH_MAX], inside[PATH_MAX];
    snprintf(identity, sizeof(identity), "%s/node", config->data_dir);
    snprintf(log, sizeof(log), "%s/log", config->data_dir);
    snprintf(inside, sizeof(inside), "%s/cold", config->data_dir);
    const struct replica_options options = {.directory = log,
                                            .identity_path = identity,
                                            .name = config->node_id,
                                            .force_new_cluster = config->force_new_cluster};
    struct owner data;
    return rebuild_lacks_identity(&options) > 0 && owner_read(config->data_dir, &data) == 0 &&
           owner_read(*config->cold_dir != '\0' ? config->cold_dir : inside, ret_cold) == 0 &&
           data.id != 0 && ret_cold->id == data.id &&
           (ret_cold->cluster_id == 0 || strcmp(ret_cold->name, config->node_id) == 0);
}

const char *rejoin_loss(const struct config *config)
{
    if (!config->rejoin || is_kept_for_operator(config)) {
        return NULL;
    }
    if (config->force_new_cluster && !set_aside_is_spent(config->data_dir) &&
        datadir_is_apart(config->data_dir, config->cold_dir)) {
        return NULL; /* The node goes on with these directories: see set_aside.h. */
    }
    struct owner cold;
    if (lacks_identity(config, &cold)) {
        return "the file `node` of data_dir is lost";
    }
    return data_loss_find(config->data_dir, config->cold_dir);
}

int rejoin_run(const struct config *config, struct node_client *node_client, const char *loss,
               char *error_text, size_t error_text_size)
{
    char reason[384];
    struct replica_stored stored;
    if (is_kept_for_operator(config)) {
        return 0;
    }
    if (stored_read(config, &stored, error_text, error_text_size) != 0) {
        return -1;
    }
    struct datadir_member member = {.name = config->node_id, .cluster_id = stored.cluster_id};
    struct owner cold;
    if (lacks_identity(config, &cold)) {
        member.cluster_id = cold.cluster_id;
    }
    const int result = leave_cluster(config, node_client, &member, reason, sizeof(reason));
    if (result == DATA_IS_BACK) {
        return 0;
    }
    if (result != 0) {
        return error_text_print(error_text, error_text_size,
                                "%s. The node keeps the rest, because %s", loss, reason);
    }
    log_warning("this node deletes the rest of its data, and joins again",
                LOG_TEXT("reason", loss));
    return data_loss_empty(config->data_dir, config->cold_dir, &member, error_text,
                           error_text_size);
}
