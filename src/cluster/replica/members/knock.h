/* Finds out from outside who listens at a peer address, and sends no message of Raft. For a node that is
 * starting. The calls block for a few seconds at most, for each address of the host. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_KNOCK_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_KNOCK_H

#include "cluster/peer/preamble.h"

enum knock_result {
    /* Nobody, a proxy with nobody behind it, or a program that answers as no node does */
    KNOCK_NO_NODE,
    /* It hangs up at plain bytes and answers those of TLS, as a node does that requires TLS */
    KNOCK_HANGS_UP,
    /* It waits for more, as a node does that takes plain connections, is starting, or hangs */
    KNOCK_WAITS,
};

/* In both calls, the other side has `wait_ms` to answer or to hang up. */
enum knock_result knock(const char *raft_address, int wait_ms);
/* Whether a connection that begins with this preamble is kept. A node that runs closes it, unless it is the
 * destination. */
bool knock_is_admitted(const char *raft_address, const struct preamble *preamble, int wait_ms);

#endif
