/* Finds out which node answers at a client address, by GET /status. */
#ifndef TIERKV_NODE_NEIGHBOUR_H
#define TIERKV_NODE_NEIGHBOUR_H

#include "node/node_client.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Older releases report only the first three fields. The others are then empty or false. */
struct neighbour {
    char name[65];
    uint64_t incarnation; /* Of its data directory */
    uint64_t cluster_id;  /* 0: it is in no cluster, or does not know it yet */
    uint64_t origin_id;   /* The cluster from which that one was recovered or restored; 0: none */
    uint64_t rival_id;    /* Another cluster with the same ancestor that it knows of; 0: none */
    bool wrong_data;      /* It serves nothing */
    uint64_t run;         /* Differs for each process */
    bool empty;           /* It has no data and waits to join a cluster */
    bool joins_as_observer;
    uint64_t warm_bytes, cold_bytes; /* A copy of its state takes at least so much */
    char raft_address[256];
    char founder[256]; /* The node that it expects to found the cluster; may be empty */
};

/* Blocks for at most `timeout_ms`. *ret_neighbour is set if the result is NODE_CLIENT_ANSWERED. */
enum node_client_result neighbour_ask(struct node_client *node_client, const char *address,
                                      uint32_t timeout_ms, struct neighbour *ret_neighbour);

/* For a node that refuses neighbour_ask: etcd's list of members needs no rights. False: no answer either. */
bool neighbour_ask_ids(struct node_client *node_client, const char *address, uint32_t timeout_ms,
                       uint64_t *ret_cluster_id, uint64_t *ret_raft_id);

/* Takes the next address from a list that is separated by commas. Returns false if there is none,
 * or if it is too long. */
bool neighbour_list_next(const char **list, char *ret_address, size_t size);
/* `list` may be NULL. */
bool neighbour_list_has(const char *list, const char *address);

#endif
