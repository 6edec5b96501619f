/* The network between nodes: carries Raft's messages.
 *
 * A connection carries messages in one direction, from the node that opened it. It begins with a
 * preamble (preamble.h). With TLS, no callback learns of a connection before its certificate has proved the
 * preamble's source (greeting.h). The acceptor closes connections that are not meant for this node. Messages
 * may get lost with a connection, and a new connection may overtake an old one. Damaged bytes end a
 * connection. Entries of the log keep their order; other messages may overtake them (backlog.h). The program must
 * ignore SIGPIPE. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_WIRE_H
#define TIERKV_CLUSTER_PEER_WIRE_H

#include "cluster/peer/preamble.h"

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

struct channel;
struct tls;

struct wire_callbacks {
    /* Whether to accept a connection with this preamble. Its destination is not checked yet. */
    bool (*admit)(void *context, const struct preamble *preamble);
    /* Sets the cluster, the incarnation and the confirmed entry for a connection to that node. While it
     * names no incarnation, it is asked again for each message. */
    void (*introduce)(void *context, raft_id destination, struct preamble *preamble);
    /* A connection of the kind PREAMBLE_STATE was admitted. Takes ownership of the descriptor. To use it, the callback needs wire_channel_take. */
    void (*serve_state)(void *context, const struct preamble *preamble, int fd);
    /* A message from message->server_id. The callback owns the entries, which share one batch, or
     * the snapshot's configuration and data: message_free. The address is valid until it returns. */
    void (*received)(void *context, struct raft_message *message);
    /* Optional. A connection to or from the peer has ended. If the wire has ever sent to that peer, and has no
     * connection to it now, it connects again without waiting for a message. */
    void (*disconnected)(void *context, raft_id peer);
    /* Optional. The peer's port is closed: no connection from the peer is open, and a new one to it was refused, or
     * has ended before the peer's first byte. Called for each such attempt. Silence is never reported.
     *
     * Neither of the two is called within a function of the wire. Both may send. */
    void (*refused)(void *context, raft_id peer);
};

struct wire;

/* The message is written or given up, and its payloads are not needed any more. This function must
 * not call the wire. */
typedef void (*wire_done)(void *owner);

/* Binds every address of `listen` (HOST:PORT). `tls` is borrowed, and may be NULL. 0, or -1: error_text says why. */
int wire_open(uv_loop_t *loop, const char *listen, struct tls *tls,
              const struct wire_callbacks *callbacks, void *context, struct wire **ret_wire,
              char *error_text, size_t error_text_size);
/* The bound port. */
int wire_port(const struct wire *wire);
/* Begins to accept connections. This node's id and address go into its preambles. 0 or a UV_ code. */
int wire_start(struct wire *wire, raft_id id, const char *address);
/* Before wire_start: lets the kernel take connections, which wait until then. */
void wire_queue(struct wire *wire);
/* Sends the message to message->server_id at message->server_address. Calls `done` once, perhaps before it returns. The
 * payloads must stay until then; everything else is copied. The caller bounds the messages that
 * wait. 0, or RAFT_NOMEM and `done` is not called. */
int wire_send(struct wire *wire, const struct raft_message *message, wire_done done, void *owner);
/* Messages between a call with `true` and one with `false` share a write to each peer without TLS. */
void wire_cork(struct wire *wire, bool is_corked);
/* Whether the connections to the peer and from it are those of that time, so that no message was lost since. */
bool wire_is_unbroken(struct wire *wire, raft_id peer, uint64_t since_ms);
/* How many connections have ended because of damaged bytes. */
uint64_t wire_damaged(const struct wire *wire);
/* Only within serve_state: the TLS of that connection, which the caller then owns. NULL: it is plain. */
struct channel *wire_channel_take(struct wire *wire);
/* Gives up all messages, frees the wire, and calls nothing afterwards. The loop must run until libuv
 * has closed the connections. Not to be called by a callback of the wire. */
void wire_close(struct wire *wire);

#endif
