/* The request by which a server joins. It says more than the public struct tierkv_node, which cannot
 * grow: programs fill it in member by member. */
#ifndef TIERKV_CLIENT_JOIN_H
#define TIERKV_CLIENT_JOIN_H

#include "tierkv/client.h"

#include <stdbool.h>

/* As tierkv_join or tierkv_observe. `etcd_address`: where the node serves gRPC, or NULL. */
int client_join(struct tierkv_client *client, const struct tierkv_node *node,
                const char *etcd_address, bool observer);

#endif
