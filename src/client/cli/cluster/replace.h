/* tierkv members replace. */
#ifndef TIERKV_CLIENT_CLI_CLUSTER_REPLACE_H
#define TIERKV_CLIENT_CLI_CLUSTER_REPLACE_H

#include "client/cli/cli.h"

/* Puts the node in the place of the member `old`, and waits until it has the data. Looks up an incarnation that
 * is 0, and the addresses of a node that replaces itself if they are NULL. An exit code; failures are reported. */
int replace_member(struct cli *cli, const char *old, const struct tierkv_node *node);

#endif
