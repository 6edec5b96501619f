/* The HTTP client with which this node sends requests to the client ports of other nodes.
 *
 * The client presents the node's peer certificate, and the token in join_token_file. It trusts the
 * CAs for clients and for peers, and the system's CAs if none is set for clients. A node that has
 * any certificate tries TLS first. Unless TLS is required, it falls back to plain HTTP, so that a
 * cluster can move to TLS node by node.
 *
 * The files are read again for each new client. Any thread may call these functions. `node_client`
 * may be NULL, which means no TLS and no token.
 */
#ifndef TIERKV_NODE_JOINING_NODE_CLIENT_H
#define TIERKV_NODE_JOINING_NODE_CLIENT_H

#include "tierkv/client.h"

#include <jansson.h>

#define NODE_CLIENT_WARNINGS 16

struct node_client {
    struct tls *tls;        /* NULL if the node has no TLS */
    const char *token_file; /* Path of the token file, or empty */
    bool requires_tls;
    /* Rate limit for warnings: the earliest time of the next warning, indexed by a hash of the
     * address. */
    _Atomic uint64_t quiet_until_ms[NODE_CLIENT_WARNINGS];
};

enum node_client_result {
    NODE_CLIENT_ANSWERED,
    NODE_CLIENT_SILENCE, /* No TierKV node answers */
    NODE_CLIENT_BARRED,  /* A node is there, but TLS fails, or it refuses this node's identity */
};

/* Returns false, with the cause in ret_reason, if a token file is set but no token can be read from
 * it. */
bool node_client_check(const struct node_client *node_client, char *ret_reason, size_t size);

/* Opens a client for the comma-separated `endpoints`, with this node's credentials. Returns 0 or a
 * TIERKV_ error code. */
int node_client_open(const struct node_client *node_client, const char *endpoints,
                     uint32_t timeout_ms, struct tierkv_client **ret_client);

/* Whether the client's last request, which returned `error`, failed because of TLS or refused
 * credentials. If so, writes the cause and the remedy to ret_reason. */
bool node_client_explain(const struct node_client *node_client, const struct tierkv_client *client,
                         int error, char *ret_reason, size_t size);
/* Asks the node at `address` for `target`: by GET, or by POST if there is a JSON `body`. Blocks for
 * at most `timeout_ms`. *ret_json is the response, which the caller frees; it is NULL after a
 * failure. Logs a warning for NODE_CLIENT_BARRED, at most once a minute for each address. */
enum node_client_result node_client_ask(struct node_client *node_client, const char *address,
                                        uint32_t timeout_ms, const char *target, const char *body,
                                        json_t **ret_json);

/* Asks the leader to remove `node` from the cluster: see client_leave(). Returns 0, or -1 with the
 * cause in ret_reason. */
int node_client_leave(const struct node_client *node_client, const char *endpoints,
                      const struct tierkv_node *node, uint32_t timeout_ms, char *ret_reason,
                      size_t size);

#endif
