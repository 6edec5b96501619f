/* Spreads the hosts of a fleet over the nodes, although all have the same list of endpoints.
 *
 * Each process tries the endpoints in a random order of its own. So the hosts of a failed or full node also move to different
 * nodes. They ask their node to forward requests, because redirects would gather their connections at the leader. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_SPREAD_H
#define TIERKV_CLIENT_CLI_DELIVERY_SPREAD_H

#include "client/cli/cli.h"

/* Gives a new client the order of this process, if the command follows. Only the main thread may call it. */
void spread_apply(const struct cli *cli, struct tierkv_client *client);

#endif
