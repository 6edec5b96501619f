/* tierkv members replace: puts a new node in the place of a member. */
#ifndef TIERKV_CLIENT_CLI_CLUSTER_REPLACE_H
#define TIERKV_CLIENT_CLI_CLUSTER_REPLACE_H

#include "client/cli/cli.h"

/* Replaces the cluster member named `old` by `node`, and waits until the new node has the cluster's
 * data. If the node's incarnation (the ID of its data directory) is 0, it is looked up. If the node
 * then also has the old member's name, addresses that are NULL are looked up too. Prints any error,
 * and returns an exit code. */
int replace_member(struct cli *cli, const char *old, const struct tierkv_node *node);

#endif
