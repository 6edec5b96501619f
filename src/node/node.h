/* The parts of a node below its clients: directories, ports, engine and replica. triage.h decides which of them open.
 * Main thread. After a result of -1 the log has the cause. */
#ifndef TIERKV_NODE_NODE_H
#define TIERKV_NODE_NODE_H

#include "cluster/log/bad_blocks.h"
#include "core/storage/storage.h"
#include "node/addresses.h"
#include "node/capacity.h"
#include "node/damage_note.h"
#include "node/joining.h"
#include "node/memory.h"
#include "node/protection.h"
#include "node/warm_size.h"

#include <stdatomic.h>

/* A node opens into one kind of work, and closes completely before it begins another.
 *
 *   state       from              engine and replica   clients get
 *   closed      closing           no                   no connection
 *   opening     closed            one after the other  no connection
 *   checking    opening           no                   503 "checking"
 *   rebuilding  opening           no                   503 "rebuilding"
 *   salvaging   opening           for a replay         no connection. A reindexing counts as this, too
 *   serving     opening           yes                  answers; errors for unreadable keys
 *   isolated    opening           yes, without peers   503 "wrong_data"
 *   closing     all but closed    one after the other  the answers that are under way */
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

/* Lasts as long as the process. */
struct node {
    enum node_state state; /* Only node_enter changes it */
    struct config config;
    const struct tiers_rule *placement; /* NULL: the default policy */
    struct capacity capacity;
    struct memory_budget memory;
    struct protection protection;
    struct datadir datadir;
    bool datadir_opened;
    struct warm_volume volume; /* Measured when the directories open */
    atomic_bool signs_later;   /* The node was in no cluster when its replica started */
    bool restored; /* This process has looked after the setting `restore`, and need not again */
    uint64_t restored_cluster_id;
    struct addresses addresses;
    struct joining joining;
    struct access_trace *trace; /* Stays open while the node starts anew; NULL: there is none */
    struct damage_note damage;  /* Engine and replica report to it */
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

/* The steps of an opening, in their order. After the first one the node can ask other nodes. 0 or -1. */
int node_protection_open(struct node *node);
int node_place_open(struct node *node); /* Directories, ports and the access trace */
/* The engine is open if storage.tiers is set, perhaps in spite of a finding. `ret_reason` describes a finding. */
enum damage_finding node_tiers_open(struct node *node, char *ret_reason, size_t size);
/* Without the functions for watches. Their context is the node. */
struct replica_options node_replica_options(struct node *node);
enum damage_finding node_replica_open(struct node *node, const struct replica_options *options,
                                      char *ret_reason, size_t size);

/* Each does nothing to what is not open. */
void node_replica_close(struct node *node);
void node_place_close(struct node *node);

/* After a reload: see config_apply. The context is the node. */
int node_resize(void *context, char *error_text, size_t error_text_size);

#endif
