/* Probes a peer address to find out who listens there, without sending a Raft message. A node uses
 * this while it starts. Each call blocks for at most a few seconds for each IP address of the host.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_PEER_PROBE_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_PEER_PROBE_H

#include "cluster/peer/preamble.h"

struct tls;

enum peer_probe_result {
    /* Nothing listens, or a proxy without a backend, or a program that does not behave like a node.
     */
    PEER_PROBE_NO_NODE,
    /* The server closes the connection on plain text but not on TLS, like a node that requires TLS.
     */
    PEER_PROBE_HANGS_UP,
    /* The server waits for more bytes, like a node that accepts plain connections, is starting, or
     * hangs. */
    PEER_PROBE_WAITS,
};

/* Classifies the server at the address. The server has `wait_ms` to answer or to close the
 * connection. */
enum peer_probe_result peer_probe(const char *raft_address, int wait_ms);
/* Sends the preamble, which must have is_probe set. Returns whether the connection then
 * stays open and silent for `wait_ms`. A running node closes it, unless that node is the preamble's
 * destination. */
bool peer_probe_is_admitted(const char *raft_address, const struct preamble *preamble, int wait_ms);
/* Sends the preamble over TLS. Returns whether its destination is at the address and accepts it,
 * with at most `wait_ms` for each step. */
bool peer_probe_is_greeted(const char *raft_address, struct tls *tls,
                           const struct preamble *preamble, int wait_ms);

#endif
