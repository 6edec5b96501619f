/* Asks the leader of the node's own cluster whether the node is a member, and at which address.
 *
 * Each node is first asked for its cluster ID. Answers from other clusters do not count: the
 * setting `join` may name a wrong node, and a member's address may have been given to another
 * machine.
 */
#ifndef TIERKV_NODE_JOINING_MEMBERSHIP_PROBE_H
#define TIERKV_NODE_JOINING_MEMBERSHIP_PROBE_H

#include "node/joining/node_client.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum membership_type { MEMBERSHIP_UNKNOWN, MEMBERSHIP_MEMBER, MEMBERSHIP_NONE };

struct membership {
    enum membership_type type;
    /* This node's HTTP address as the leader knows it; empty unless the node is a member. */
    char address[256];
    char raft_address[256]; /* This node's Raft address as the leader knows it, or empty */
    char leader[256];       /* Address of the leader that answered; empty if unknown */
    char stranger[256];     /* The first address at which another cluster answered, or empty */
    bool barred; /* A request failed because of credentials or TLS (NODE_CLIENT_BARRED) */
};

struct membership_probe_options {
    struct node_client *node_client;
    const char *endpoints; /* HTTP addresses of the nodes to ask, separated by commas */
    const char *name;
    uint64_t cluster_id;         /* The node's own cluster; 0 if unknown */
    const atomic_bool *stopping; /* Ends the probe early once it is set; may be NULL */
};

/* Asks one node after the other for the leader, and then asks the leader. Blocks at most two
 * seconds for each address and for the leader that it names. */
void membership_probe(const struct membership_probe_options *options,
                      struct membership *ret_membership);

#endif
