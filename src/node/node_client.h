/* How this node appears at the client ports of other nodes.
 *
 * It shows the peers' certificate, and the token of join_token_file. It trusts the authorities of clients and
 * of peers, and the system's if clients have none. With any certificate it tries TLS first. Unless TLS is
 * required, it asks again without TLS if a node has none: so a cluster can move node by node.
 *
 * The files are read for each client. Any thread may call these functions. In place of a struct node_client they
 * take NULL: a node without any of this. */
#ifndef TIERKV_NODE_NODE_CLIENT_H
#define TIERKV_NODE_NODE_CLIENT_H

#include "tierkv/client.h"

#include <stdbool.h>

#define NODE_CLIENT_WARNINGS 16

struct node_client {
    struct tls *tls;        /* NULL: there is none */
    const char *token_file; /* Empty: there is none */
    bool requires_tls;
    _Atomic uint64_t quiet_until_ms[NODE_CLIENT_WARNINGS]; /* By the hash of an address */
};

enum node_client_result {
    NODE_CLIENT_ANSWERED,
    NODE_CLIENT_SILENCE, /* No TierKV node answers */
    NODE_CLIENT_BARRED,  /* A node is there, but TLS fails, or it refuses this node's identity */
};

/* Whether the token can be read. If not, writes one line. */
bool node_client_check(const struct node_client *node_client, char *ret_reason, size_t size);

/* Returns 0 or a TIERKV_ code. */
int node_client_open(const struct node_client *node_client, const char *endpoints,
                     uint32_t timeout_ms, struct tierkv_client **ret_client);

/* Whether the client's last call, with this result, was barred. If so, writes the cause and the remedy. */
bool node_client_explain(const struct node_client *node_client, const struct tierkv_client *client,
                         int error, char *ret_reason, size_t size);
/* Judges the result of the client's last call. Warns if it was barred, at most once a minute for an address. */
enum node_client_result node_client_judge(struct node_client *node_client, const char *address,
                                          const struct tierkv_client *client, int error);

/* Asks the leader to take `node` out of the cluster: see client_leave(). 0, or -1 with the reason. */
int node_client_leave(const struct node_client *node_client, const char *endpoints,
                      const struct tierkv_node *node, uint32_t timeout_ms, char *ret_reason,
                      size_t size);

#endif
