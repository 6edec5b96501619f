/* A replica: this node's part in the Raft group. Other modules see only this header of
 * src/cluster/replica, and the three that it includes.
 *
 * The replica runs one thread, the Raft loop, with a libuv loop of its own. That thread drives
 * libraft and applies committed entries to the engine. Other threads send it operations through an
 * inbox. replica_admit bounds how many wait. Each operation returns exactly once, to the inbox that
 * its requester named. */
#ifndef TIERKV_CLUSTER_REPLICA_REPLICA_H
#define TIERKV_CLUSTER_REPLICA_REPLICA_H

#include "cluster/history/restore.h"
#include "cluster/replica/operation.h"
#include "cluster/replica/options.h"
#include "cluster/replica/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct grants_registry;
struct published;
struct naming_registry;
struct replica;

/* ---- Operations ---- */

/* Any thread. Never blocks. 0: the operation returns later through `reply`. REPLICA_BUSY,
 * REPLICA_NO_SPACE, REPLICA_SHUTDOWN or REPLICA_STOPPED: the operation stays with the caller.
 * REPLICA_NOT_LEADER and REPLICA_NO_LEADER come later, as the operation's status. */
int replica_submit(struct replica *replica, struct replica_operation *operation);

/* replica_submit in two steps, for a caller that sends several operations at once. replica_admit
 * checks one operation, with the results of replica_submit. The caller must then pass each admitted
 * operation to replica_send soon, linked by item.next from `first` to `last`. */
int replica_admit(struct replica *replica, const struct replica_operation *operation);
void replica_send(struct replica *replica, struct replica_operation *first,
                  struct replica_operation *last);

/* Where the questions of other members arrive, as admitted operations of the type REPLICA_ANSWER. One thread takes
 * them. It replaces each message by its answer, and passes the operation to replica_send before replica_stop. */
struct inbox *replica_questions(const struct replica *replica);
/* The same for the questions about health checks. */
struct inbox *replica_check_questions(const struct replica *replica);

/* ---- Start and stop ---- */

/* Loads the data and starts the thread. On return the peer port listens. 0, or -1: error_text says
 * why. */
int replica_start(const struct replica_options *options, struct replica **ret_replica,
                  char *error_text, size_t error_text_size);
/* If this node leads, hands leadership to another voter. Blocks until that is done or has failed,
 * for a few election timeouts at most. True: this node does not lead now. Any thread, before
 * replica_stop. */
bool replica_hand_over(struct replica *replica);
/* Returns every operation, stops the thread and frees the replica. The engine stays open. */
void replica_stop(struct replica *replica);

/* For the engine's callbacks; any thread. replica_on_durable: the engine holds the entries up to
 * index durably. replica_on_tiers_ready: the engine accepts writes again. */
void replica_on_durable(struct replica *replica, uint64_t index);
void replica_on_tiers_ready(struct replica *replica);
/* Any thread. While its cold disk does not work, the node is not ready and lets others lead. */
void replica_on_cold_disk(struct replica *replica, const struct replica_cold_disk *disk);

/* Any thread. Whether on_changes is to be called. After replica_watch(true), send an operation of any
 * type: what is applied after that is reported. Nobody is told of what was applied before. */
void replica_watch(struct replica *replica, bool watch);

/* Any thread. Tells the replica that its cluster's leader no longer lists this node. The node then
 * is not ready. */
void replica_removed(struct replica *replica);
/* Any thread. Why the cluster has refused this node, for /readyz; empty: it has not. The text is copied. */
void replica_join_refused(struct replica *replica, const char *reason);

/* Any thread; blocks. Stores durably that this directory is not the member's. The caller stops the node. */
void replica_wrong_data_found(const struct replica *replica, const char *reason);
/* Whether an earlier run has stored that. All operations then fail, and nobody may read the state. */
bool replica_has_wrong_data(const struct replica *replica);

/* What a node's files say, read without a replica and without a change. Zeros: they are absent, or do not say. */
struct replica_stored {
    char name[65];
    uint64_t cluster_id;
    bool is_recovered; /* The cluster id may be newer than other files: see force_new_cluster */
    uint64_t history_cluster_id, history_cluster_id_before, history_index;
};
/* Either path may be NULL. 0, or -1: the identity is damaged, or has another name than a `name` that is not empty. */
int replica_stored_read(const char *identity_path, const char *name, const char *history_directory,
                        struct replica_stored *ret_stored, char *error_text,
                        size_t error_text_size);
/* As history_restore. */
int replica_history_restore(const struct history_restore *restore);

/* Services and their health as this node has applied them: naming/registry.h. Valid as long as the
 * replica. */
struct naming_registry *replica_naming(const struct replica *replica);

/* The same for users and roles: grants/registry.h. */
struct grants_registry *replica_grants(const struct replica *replica);
/* The same for the rules by prefix: see rules_renew(). */
struct published *replica_rules(const struct replica *replica);

/* The name in use; valid as long as the replica. */
const char *replica_name(const struct replica *replica);
uint64_t replica_raft_id(const struct replica *replica);
uint64_t replica_incarnation(const struct replica *replica);
/* Any thread. Tells the replica a member's current address for peers, which overrides the
 * configuration. */
void replica_member_met(struct replica *replica, const char *name, const char *raft_address);
/* Whether this directory belonged to a member when the replica started. */
bool replica_was_member(const struct replica *replica);

#endif
