/* Sends messages to peers, over one connection to each.
 *
 * A connection is opened when there is a message to send. It is also reopened once when a working
 * connection ends. Messages are written in the order that backlog.h decides, without copying their
 * payloads.
 *
 * After the handshake the peer sends only acknowledgements, and any other bytes close the
 * connection. When a connection ends, all its queued messages are dropped at once. Without a
 * connection a message waits for a second, because the peer may just be starting.
 *
 * With TLS a message is encrypted only when the socket has taken everything before it. So a peer
 * that does not read costs at most 1 MiB in addition to its messages.
 *
 * The caller limits the number and the size of queued messages. Raft loop only.
 */
#ifndef TIERKV_CLUSTER_PEER_SENDER_H
#define TIERKV_CLUSTER_PEER_SENDER_H

#include "cluster/peer/call.h"
#include "cluster/peer/wire.h"

#include <raft.h>
#include <uv.h>

struct sender;

/* The outgoing connections of a node. The caller fills in `calls` and the two callbacks. The
 * callbacks get calls.context, and may send messages. */
struct senders {
    struct calls calls;
    void (*disconnected)(void *context, raft_id peer);
    /* Called when a connection was refused, or has ended before the peer's first byte. */
    void (*refused)(void *context, raft_id peer);
    struct sender *first; /* A list with a sender for each peer that was ever sent a message */
    bool is_corked;
};

/* senders_send queues a message, and calls `done` once it is written or dropped. senders_cork holds
 * back or resumes writes. senders_close closes all connections. The wire_ functions of the same
 * names in wire.h give the details. */
int senders_send(struct senders *senders, const struct raft_message *message, wire_done done,
                 void *owner);
void senders_cork(struct senders *senders, bool is_corked);
void senders_close(struct senders *senders);
/* Connects to the peer at once, without the usual pause. Does nothing if the peer was never sent a
 * message, or if a connection or an attempt exists. */
void senders_reconnect(struct senders *senders, raft_id peer);
/* When the connection to the peer was opened. UINT64_MAX: there is none. */
uint64_t senders_connected_ms(struct senders *senders, raft_id peer);
/* Records whether a preamble (the first bytes of a connection) has the id of the peer's data
 * directory. If not, the connection is replaced once that id is known. The callback calls.introduce
 * must call this for each preamble that it fills in. */
void senders_introduced(struct senders *senders, const struct preamble *preamble);

#endif
