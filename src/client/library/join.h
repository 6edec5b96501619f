/* Internal extensions of libtierkv, which a server uses to join a cluster and to query other nodes.
 */
#ifndef TIERKV_CLIENT_LIBRARY_JOIN_H
#define TIERKV_CLIENT_LIBRARY_JOIN_H

#include "tierkv/client.h"

enum client_tls {
    CLIENT_TLS_AS_WRITTEN, /* Use TLS only for endpoints with https:// */
    CLIENT_TLS_PREFERRED,  /* Try TLS first, and use plain HTTP if the node has no TLS */
    CLIENT_TLS_REQUIRED,   /* Use TLS for all endpoints */
};

struct client_trust {
    enum client_tls tls;
    /* Trusted CA certificates as PEM text, or NULL to use those of struct tierkv_security. */
    const char *authorities;
    bool trusts_system; /* Trust the system's CAs in addition to `authorities` */
};

/* Opens a client like tierkv_client_open_secure(), with further TLS options. `trust` is copied, and
 * may be NULL. */
int client_open_trusting(const struct tierkv_client_options *options,
                         const struct tierkv_security *security, const struct client_trust *trust,
                         struct tierkv_client **ret_client);

/* Further fields of a join request. They are separate because the size of the public struct
 * tierkv_node is fixed. */
struct client_join {
    const char *etcd_address; /* Where the node serves gRPC, or NULL */
    bool observer;
    /* Only update an existing member; any other node gets TIERKV_NOT_FOUND. */
    bool if_member;
};

/* Adds the node to the cluster like tierkv_join(), or with `join.observer` like tierkv_observe().
 */
int client_join(struct tierkv_client *client, const struct tierkv_node *node,
                struct client_join join);
/* Asks the cluster to remove the node (POST /leave). `node->incarnation` identifies the node's data
 * directory; 0 says that the node has lost its data. */
int client_leave(struct tierkv_client *client, const struct tierkv_node *node);

#endif
