/* Spreads the connections of many hosts (machines that run sync, render or exec) over the cluster's
 * nodes, although all hosts have the same list of endpoints.
 *
 * Each process tries the endpoints in its own random order. So the hosts of a failed or full node
 * also move to different nodes. A host asks its node to forward requests, because redirects would
 * gather all connections at the leader.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_SPREAD_H
#define TIERKV_CLIENT_CLI_DELIVERY_SPREAD_H

#include "client/cli/cli.h"

/* Puts a new client's endpoints into this process's random order. Does nothing without --follow, or
 * with --no-spread. Only the main thread may call it. */
void spread_apply(const struct cli *cli, struct tierkv_client *client);

#endif
