/* Asks every node in a list once. Finds out whether one of them is in a cluster. If none is, it
 * decides whether this node founds one.
 *
 * The first node in the list founds the cluster once all others report that they are empty. A
 * founder that lost its disk does not found another one, because the others report their cluster.
 */
#ifndef TIERKV_NODE_DISCOVERY_H
#define TIERKV_NODE_DISCOVERY_H

#include "node/neighbour.h"

struct discovery_options {
    struct node_client *node_client;
    const char *endpoints;       /* Client addresses, separated by commas */
    const char *initial_cluster; /* The list begins with it. NULL: this node founds nothing */
    const char *http_address;
    uint64_t incarnation;
    /* Called when another node has answered. May be NULL. */
    void (*met)(void *context, const struct neighbour *neighbour);
    /* Whether to stop early. */
    bool (*stopping)(void *context);
    void *context; /* For both functions */
};

enum discovery_result {
    DISCOVERY_JOIN,  /* A node is in a cluster, or may be: ask it */
    DISCOVERY_FOUND, /* This node founds the cluster */
    DISCOVERY_WAIT,  /* Neither; `reason` tells what is missing and what would help */
    DISCOVERY_SILENT /* No TierKV node answers. Never the result with `initial_cluster` */
};

/* Blocks for at most one second for each address. With DISCOVERY_FOUND, *ret_voters is the number of
 * different nodes in initial_cluster that are to vote. */
enum discovery_result discovery_run(const struct discovery_options *options, unsigned *ret_voters,
                                    char *ret_reason, size_t size);

#endif
