/* The parts of a node on which its services run: directories, ports, storage engine and replica.
 * triage.h decides which of them to open. Main thread only. The functions that open a part log the
 * cause before they return -1. */
#ifndef TIERKV_NODE_NODE_H
#define TIERKV_NODE_NODE_H

#include "core/storage/storage.h"
#include "log/bad_blocks.h"
#include "node/addresses.h"
#include "node/directory/damage_note.h"
#include "node/joining/joining.h"
#include "node/memory/capacity.h"
#include "node/memory/memory.h"
#include "node/protection.h"
#include "node/warm_size.h"

#include <stdatomic.h>

/* The life cycle of a node. To change its kind of work, a node closes completely and opens again.
 *
 * A node that is "checking" reads its index or log to test them. "Rebuilding" fetches all data from
 * another member. "Salvaging" repairs the index locally, and may give up damaged keys. An
 * "isolated" node has data that its cluster does not accept.
 *
 *   state       entered from     engine and replica run   clients get
 *   closed      closing          no                       no connection
 *   opening     closed           they start in turn       no connection
 *   checking    opening          no                       503 "checking"
 *   rebuilding  opening          no                       503 "rebuilding"
 *   salvaging   opening          only to replay the log   no connection
 *   serving     opening          yes                      responses; errors for unreadable keys
 *   isolated    opening          yes, without peers       503 "wrong_data"
 *   closing     all but closed   they stop in turn        responses to running requests
 */
enum node_state {
    NODE_CLOSED,
    NODE_OPENING,
    NODE_CHECKING,
    NODE_REBUILDING,
    NODE_SALVAGING,
    NODE_SERVING,
    NODE_ISOLATED,
    NODE_CLOSING
};

/* The settings and parts of the node. The struct lives as long as the process, and survives each
 * reopening. */
struct node {
    enum node_state state; /* Only node_enter changes it */
    struct config config;
    /* The policy that places values in tiers; NULL for the default policy. */
    const struct tiers_rule *placement;
    struct capacity capacity;
    struct memory_budget memory;
    struct protection protection;
    struct datadir datadir;
    bool datadir_opened;
    /* The disk space for the warm tier, measured when the directories are opened. */
    struct warm_volume volume;
    /* The member's name and cluster ID must still be written to the cold directory (datadir_sign),
     * because the node was in no cluster when its replica started. */
    atomic_bool signs_later;
    /* The data already comes from a backup, so the setting `restore` is skipped when the node
     * reopens. */
    bool restored;
    uint64_t restored_cluster_id;
    struct addresses addresses;
    struct joining joining;
    /* The file that records accesses to keys, or NULL. It stays open while the node reopens. */
    struct access_trace *trace;
    /* Damage of the stored data that the engine, the replica or an integrity check has found. */
    struct damage_note damage;
    struct log_bad_blocks bad_blocks;
    struct storage storage;
    struct replica *replica;
    uint64_t rebuilds;
};

#define NODE_INITIALIZER                                                                           \
    {                                                                                              \
        .damage.mutex = PTHREAD_MUTEX_INITIALIZER, .storage.mutex = PTHREAD_MUTEX_INITIALIZER      \
    }

void node_enter(struct node *node, enum node_state state);
/* Logs an error, and returns -1. */
int node_fail(const char *what, const char *reason);

/* Sets up TLS and the audit log, after which the node can send requests to other nodes. Returns 0
 * or -1. This is the first step of opening a node; the other steps follow below, in order. */
int node_protection_open(struct node *node);
/* Opens the directories, reserves the ports, and opens the file that records accesses to keys
 * (`trace`). Returns 0 or -1. */
int node_place_open(struct node *node);
/* Opens the storage engine. Returns DAMAGE_FINDING_NOTHING, or a problem that `ret_reason`
 * describes. The engine may be open despite a problem: check node->storage.tiers. */
enum damage_finding node_tiers_open(struct node *node, char *ret_reason, size_t size);
/* Returns the options for the replica, with the node as the context of all callbacks. The caller
 * adds the callbacks for watches. */
struct replica_options node_replica_options(struct node *node);
enum damage_finding node_replica_open(struct node *node, const struct replica_options *options,
                                      char *ret_reason, size_t size);

/* node_replica_close() stops the replica. node_place_close() closes the directories, the ports, TLS
 * and the audit log. Both skip parts that are not open. */
void node_replica_close(struct node *node);
void node_place_close(struct node *node);

/* Applies new sizes of the tiers after the settings were reloaded. This is a config_apply callback,
 * and `context` is the node. Returns 0, or -1 with error_text. */
int node_resize(void *context, char *error_text, size_t error_text_size);

#endif
