/* Finds out which node answers at a client address, by GET /status. */
#ifndef TIERKV_NODE_JOINING_REMOTE_STATUS_H
#define TIERKV_NODE_JOINING_REMOTE_STATUS_H

#include "node/joining/node_client.h"

#include <stddef.h>
#include <stdint.h>

/* The status of another node. */
struct remote_status {
    char name[65];
    uint64_t incarnation; /* The random ID of the node's data directory */
    uint64_t cluster_id;  /* 0 if the node is in no cluster, or does not know the ID yet */
    /* If the node's cluster was created from another cluster's data, by a forced recovery or from a
     * backup: the ID of that other cluster. Otherwise 0. */
    uint64_t origin_id;
    /* A forced recovery or a restore can leave two running clusters that stem from the same data.
     * If the node has seen such a second cluster, this is its ID. Otherwise 0. */
    uint64_t rival_id;
    /* The node serves no keys, because its data is not what its cluster expects. */
    bool wrong_data;
    bool in_wrong_cluster; /* The node serves no keys, because its cluster is the wrong one */
    bool has_leader;
    size_t n_members;
    uint64_t run; /* Identifies the node's current process; changes when the process restarts */
    bool empty;   /* The node has no data, and waits to join a cluster */
    bool joins_as_observer;
    bool awaits_restore; /* The node is empty, and has the setting `restore` */
    /* The node's cluster is below CLUSTER_VERSION_OLDEST, and its release does not raise that. */
    bool is_too_old;
    /* The least disk space that a copy of the node's state needs in each tier. */
    uint64_t warm_bytes, cold_bytes;
    char raft_address[256];
    /* The address of the node that is expected to create the cluster: the first one in the asked
     * node's initial_cluster. May be empty. */
    char founder[256];
};

/* Requests the status of the node at `address`. Blocks for at most `timeout_ms`. Sets
 * *ret_neighbour only if the result is NODE_CLIENT_ANSWERED. */
enum node_client_result remote_status_ask(struct node_client *node_client, const char *address,
                                          uint32_t timeout_ms, struct remote_status *ret_neighbour);

/* Asks a node that has refused remote_status_ask for the part of its status that needs no right.
 * That sets the fields from `name` to `run`, and `raft_address`. Returns false if it fails. */
bool remote_status_ask_identity(struct node_client *node_client, const char *address,
                                uint32_t timeout_ms, struct remote_status *ret_neighbour);

/* Gets a node's cluster ID and Raft ID through etcd's member list call, which needs no permission.
 * Use it if the node refuses remote_status_ask. Returns false if this request fails too. */
bool remote_status_ask_ids(struct node_client *node_client, const char *address,
                           uint32_t timeout_ms, uint64_t *ret_cluster_id, uint64_t *ret_raft_id);

/* Takes the next address from a list that is separated by commas. Returns false if there is none,
 * or if it is too long. */
bool remote_status_list_next(const char **list, char *ret_address, size_t size);
/* Whether the comma-separated `list` contains `address`. `list` may be NULL. */
bool remote_status_list_has(const char *list, const char *address);

#endif
