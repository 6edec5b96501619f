/* Receives messages over the connections that peers have opened.
 *
 * Bytes that are no message end their connection. Each connection holds at most one message that is
 * incomplete, so a slow peer delays nobody. Raft loop only. */
#ifndef TIERKV_PEER_RECEIVER_H
#define TIERKV_PEER_RECEIVER_H

#include "peer/channel.h"
#include "peer/preamble.h"

#include <raft.h>
#include <uv.h>

struct receiver;

struct receivers {
    /* Owns what the message points to, except the sender's address: message_free. */
    void (*received)(void *context, struct raft_message *message);
    void *context;
    struct receiver *first;
    unsigned n;
    char buffer[64 << 10]; /* For bytes between read and decoder */
};

/* Reads from a connection with this preamble. Takes ownership of the stream, and of the channel,
 * which may be NULL. If there are too many connections already, closes it. */
void receivers_add(struct receivers *receivers, const struct preamble *preamble, uv_tcp_t *stream,
                   struct channel *channel);
/* Closes all connections. `received` is not called any more. */
void receivers_close(struct receivers *receivers);

#endif
