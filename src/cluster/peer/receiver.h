/* Receives messages over the connections that peers have opened.
 *
 * Bytes that are damaged, or no message, end their connection. Slices get receipts (slices.h). Each
 * connection holds at most two messages that are incomplete, so a slow peer delays nobody. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_RECEIVER_H
#define TIERKV_CLUSTER_PEER_RECEIVER_H

#include "cluster/peer/channel.h"
#include "cluster/peer/notices.h"
#include "cluster/peer/preamble.h"

#include <raft.h>
#include <uv.h>

struct receiver;

struct receivers {
    /* Owns what the message points to, except the sender's address: message_free. */
    void (*received)(void *context, struct raft_message *message);
    /* The peer, the network or damaged bytes have ended a connection. */
    void (*disconnected)(void *context, raft_id peer);
    void *context;
    struct receiver *first;
    unsigned n;
    struct notices notices;
    char buffer[64 << 10]; /* For bytes between read and decoder */
};

/* Reads from a connection with this preamble. Takes ownership of the stream, and of the channel,
 * which may be NULL. If there are too many connections already, closes it. */
void receivers_add(struct receivers *receivers, const struct preamble *preamble, uv_tcp_t *stream,
                   struct channel *channel);
/* When the peer opened its newest connection. UINT64_MAX: it has none. */
uint64_t receivers_connected_ms(const struct receivers *receivers, raft_id peer);
/* Closes all connections. Nothing is called any more. */
void receivers_close(struct receivers *receivers);

#endif
