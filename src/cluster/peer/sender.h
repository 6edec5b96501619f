/* Sends messages to peers, over one connection to each.
 *
 * A connection opens when there is a message to send, and once after the end of one that has worked. Messages are written in the order that the
 * backlog decides (backlog.h), with their payloads in place. After the greeting a peer sends only receipts. Anything
 * else means the connection's end. All messages that wait for it are then given up at once. A message that finds no connection waits for
 * a second, because the peer may just be starting.
 *
 * With TLS a message is encrypted only when the socket has taken everything before it. So a peer that does
 * not read costs at most 1 MiB beside its messages.
 *
 * The caller bounds the number of messages and their bytes. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_SENDER_H
#define TIERKV_CLUSTER_PEER_SENDER_H

#include "cluster/peer/call.h"
#include "cluster/peer/wire.h"

#include <raft.h>
#include <uv.h>

struct sender;

/* The owner fills in `calls` and the two functions, which get calls.context and may send. */
struct senders {
    struct calls calls;
    void (*disconnected)(void *context, raft_id peer);
    /* A connection was refused, or has ended before the peer's first byte. */
    void (*refused)(void *context, raft_id peer);
    struct sender *first; /* One for each peer that was ever sent a message */
    bool is_corked;
};

/* See wire_send, wire_cork and wire_close. */
int senders_send(struct senders *senders, const struct raft_message *message, wire_done done,
                 void *owner);
void senders_cork(struct senders *senders, bool is_corked);
void senders_close(struct senders *senders);
/* Connects without a pause, if the peer was ever sent a message and there is neither a connection nor an attempt. */
void senders_reconnect(struct senders *senders, raft_id peer);
/* When the connection to the peer was opened. UINT64_MAX: there is none. */
uint64_t senders_connected_ms(struct senders *senders, raft_id peer);
/* calls.introduce reports each preamble that it has made. */
void senders_introduced(struct senders *senders, const struct preamble *preamble);

#endif
