/* tierkv members replace: puts a new node in the place of a member. */
#ifndef TIERKV_CLIENT_CLI_CLUSTER_REPLACE_H
#define TIERKV_CLIENT_CLI_CLUSTER_REPLACE_H

#include "client/cli/cli.h"

/* Replaces the member `old` by `node`, and waits until the node has the data. Looks up the node's
 * incarnation (the ID of its data directory) if it is 0. For a node that replaces itself, also
 * looks up its addresses if they are NULL. Prints any error, and returns an exit code. */
int replace_member(struct cli *cli, const char *old, const struct tierkv_node *node);

#endif
