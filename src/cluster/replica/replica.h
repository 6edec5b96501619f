/* A replica: this node's part in the Raft group. Other modules see only this header of
 * src/cluster/replica, and the three that it includes.
 *
 * The replica runs one thread, the Raft loop, with a libuv loop of its own. That thread drives
 * libraft and applies committed entries to the engine. Other threads send it operations through an
 * inbox. replica_admit bounds how many wait. Each operation returns exactly once, to the inbox that
 * its requester named. */
#ifndef TIERKV_CLUSTER_REPLICA_REPLICA_H
#define TIERKV_CLUSTER_REPLICA_REPLICA_H

#include "cluster/replica/operation.h"
#include "cluster/replica/options.h"
#include "cluster/replica/status.h"
#include "history/copy/restore.h"

#include <stddef.h>
#include <stdint.h>

struct grants_registry;
struct published;
struct catalog_registry;
struct replica;

/* ---- Sending operations to the Raft loop ---- */

/* Sends an operation to the Raft loop. Any thread may call this, and it never blocks.
 *
 * Returns 0 if the operation will come back through `reply`. After REPLICA_BUSY, REPLICA_NO_SPACE,
 * REPLICA_SHUTDOWN or REPLICA_STOPPED, the operation stays with the caller. REPLICA_NOT_LEADER and
 * REPLICA_NO_LEADER come later, as the operation's status.
 */
int replica_submit(struct replica *replica, struct replica_operation *operation);

/* replica_submit in two steps, for a caller that sends several operations at once. replica_admit
 * checks one operation, with the results of replica_submit. The caller must then pass each admitted
 * operation to replica_send soon, linked by item.next from `first` to `last`. */
int replica_admit(struct replica *replica, const struct replica_operation *operation);
void replica_send(struct replica *replica, struct replica_operation *first,
                  struct replica_operation *last);

/* Compresses the values of an admitted write if this node leads, so that no node needs to do it
 * again. Call it before replica_send, on the requester's thread. A write works without it, too. */
void replica_pack(struct replica *replica, struct replica_operation *write);

/* Returns the inbox in which the questions of other members arrive, as admitted operations of type
 * REPLICA_ANSWER. Only one thread may take them. That thread replaces each `message` by its answer,
 * and passes the operation to replica_send before replica_stop. */
struct inbox *replica_questions(const struct replica *replica);
/* Like replica_questions, but for the questions about health checks. */
struct inbox *replica_check_questions(const struct replica *replica);

/* ---- Start and stop ---- */

/* Loads the data, starts the Raft thread, and listens on the peer port. Returns 0, or -1 and sets
 * error_text. */
int replica_start(const struct replica_options *options, struct replica **ret_replica,
                  char *error_text, size_t error_text_size);
/* Prepares a stop: this node bids for the leadership no more. If it leads, it hands over to another
 * voter. Blocks until that is done or has failed, for a few election timeouts at most. Returns true
 * if this node does not lead afterwards. Any thread may call this, before replica_stop. */
bool replica_hand_over(struct replica *replica);
/* Gives every unfinished operation back to its requester, stops the thread and frees the replica.
 * The engine stays open. */
void replica_stop(struct replica *replica);

/* The engine's callbacks call these two, on any thread. replica_on_durable reports that the entries
 * up to `index` are flushed. replica_on_tiers_ready reports that the engine accepts writes again.
 */
void replica_on_durable(struct replica *replica, uint64_t index);
void replica_on_tiers_ready(struct replica *replica);
/* Reports the state of the cold disk, from any thread. While that disk does not work, the node is
 * not ready and lets others lead. */
void replica_on_cold_disk(struct replica *replica, const struct replica_cold_disk *disk);

/* Turns the callback on_changes on or off, from any thread. After turning it on, send an operation
 * of any type. All entries applied after that operation are reported; earlier changes are not
 * reported afterwards. */
void replica_watch(struct replica *replica, bool watch);

/* Tells the replica whether its cluster's leader has stopped listing this node. Such a node is shut
 * (replica_shut_cause) while it has no leader. Any thread may call this. */
void replica_removed(struct replica *replica, bool is_removed);
/* Shuts the node because its clients belong to another cluster. `cause` is copied, and an empty one
 * opens the node again. Raft goes on, so that members can still be removed. A leader passes the news
 * on to its members. Any thread may call this. */
void replica_in_wrong_cluster(struct replica *replica, const char *cause);
/* Records why the cluster has refused to let this node join, for /readyz. An empty `reason` clears
 * it. The string is copied. Any thread may call this. */
void replica_join_refused(struct replica *replica, const char *reason);

/* Records durably that this data directory is not the one with which the cluster knows this node.
 * It may be an old copy, for example. The caller then stops the node. Any thread may call this; it
 * blocks. */
void replica_wrong_data_found(const struct replica *replica, const char *reason);
/* Whether an earlier run has recorded that this data directory is not the one with which the
 * cluster knows this node. All operations then fail, and nobody may read the stored data. */
bool replica_has_wrong_data(const struct replica *replica);

/* The name and the ids in a node's identity file and history. A field is zero if its file is absent
 * or lacks the value. */
struct replica_stored {
    char name[65];
    uint64_t cluster_id;
    /* This node is founding a new cluster from existing data, or has done so with the option
     * force_new_cluster. So cluster_id may be newer than the id in other files. */
    bool is_recovered;
    bool is_recovery_done; /* The node ignores force_new_cluster until a start without it */
    uint64_t history_cluster_id, history_cluster_id_before, history_index;
};
/* Reads `ret_stored` from the files, without a replica and without changing them. Either path may
 * be NULL. Returns 0, or -1 if the identity file is damaged, or if its name differs from a
 * non-empty `name`. */
int replica_stored_read(const char *identity_path, const char *name, const char *history_directory,
                        struct replica_stored *ret_stored, char *error_text,
                        size_t error_text_size);
/* Records in an existing identity file that the node was started without force_new_cluster, so
 * that the setting works again. The replica must not be running. Returns 0 or -1. */
int replica_stored_arm(const char *identity_path);
/* Restores a history from a backup. This wraps history_restore for the higher layers. */
int replica_history_restore(const struct history_restore *restore);

/* Returns the services and their health, as this node has applied them: see state/catalog/registry.h.
 * Valid until replica_stop. */
struct catalog_registry *replica_catalog(const struct replica *replica);

/* Returns the users and roles: see grants/registry.h. Valid until replica_stop. */
struct grants_registry *replica_grants(const struct replica *replica);
/* Returns the published rules for key prefixes, such as quotas. Read them with rules_renew(). Valid
 * until replica_stop. */
struct published *replica_rules(const struct replica *replica);

/* Returns this node's name. Valid until replica_stop. */
const char *replica_name(const struct replica *replica);
uint64_t replica_raft_id(const struct replica *replica);
uint64_t replica_incarnation(const struct replica *replica);
/* Tells the replica a member's current address for peers, which overrides the configuration. Any
 * thread may call this. */
void replica_member_met(struct replica *replica, const char *name, const char *raft_address);
/* Whether the leader has announced that it removes this node. The node then forwards no request, and
 * fails it with REPLICA_NO_LEADER. Any thread may call this. */
bool replica_is_leaving(const struct replica *replica);
/* Whether this directory belonged to a member when the replica started. */
bool replica_was_member(const struct replica *replica);

#endif
