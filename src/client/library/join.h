/* What a server needs beyond the public functions, to join a cluster and to ask other nodes. */
#ifndef TIERKV_CLIENT_LIBRARY_JOIN_H
#define TIERKV_CLIENT_LIBRARY_JOIN_H

#include "tierkv/client.h"

#include <stdbool.h>

enum client_tls {
    CLIENT_TLS_AS_WRITTEN, /* Only for endpoints with https:// */
    CLIENT_TLS_PREFERRED,  /* Also for the others, unless a node answers that it has none */
    CLIENT_TLS_REQUIRED,   /* For all */
};

struct client_trust {
    enum client_tls tls;
    const char *authorities; /* PEM text; NULL: those of the struct tierkv_security */
    bool trusts_system;      /* Beside `authorities` */
};

/* As tierkv_client_open_secure(). `trust` is copied; it may be NULL. */
int client_open_trusting(const struct tierkv_client_options *options,
                         const struct tierkv_security *security, const struct client_trust *trust,
                         struct tierkv_client **ret_client);

/* What a join says beyond the public struct tierkv_node, which cannot grow. */
struct client_join {
    const char *etcd_address; /* Where the node serves gRPC, or NULL */
    bool observer;
    bool if_member; /* TIERKV_NOT_FOUND instead of a new member. Leaders before 0.3 ignore it */
};

/* As tierkv_join or tierkv_observe. */
int client_join(struct tierkv_client *client, const struct tierkv_node *node,
                struct client_join join);
/* POST /leave. A node without an incarnation says that it has lost its data. */
int client_leave(struct tierkv_client *client, const struct tierkv_node *node);

#endif
