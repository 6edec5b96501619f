/* The "wire" is the network between nodes, which carries Raft's messages.
 *
 * A connection carries messages in one direction, from the node that opened it. It begins with a
 * preamble (preamble.h), which names both nodes. With TLS, no callback sees a connection before its
 * certificate has proved the sender's identity (tls_greeting.h). Connections that are not meant for
 * this node are closed.
 *
 * Messages may be lost when a connection ends, and a new connection may overtake an old one.
 * Damaged bytes end a connection. Log entries keep their order; other messages may overtake them
 * (backlog.h).
 *
 * The program must ignore SIGPIPE. Raft loop only.
 */
#ifndef TIERKV_CLUSTER_PEER_WIRE_H
#define TIERKV_CLUSTER_PEER_WIRE_H

#include "cluster/peer/preamble.h"

#include <raft.h>
#include <stddef.h>
#include <uv.h>

struct tls_channel;
struct tls;

struct wire_callbacks {
    /* Whether to accept a connection with this preamble. Its destination is not checked yet. */
    bool (*admit)(void *context, const struct preamble *preamble);
    /* Fills in the preamble for a connection to `destination`: cluster_id, `incarnation` (the id of
     * the destination's data directory), and the last log entry that the destination has confirmed.
     * As long as it leaves `incarnation` 0, it is called again for each message. */
    void (*introduce)(void *context, raft_id destination, struct preamble *preamble);
    /* Called for an admitted connection that asks for a state transfer. The callback takes
     * ownership of `fd`, and gets the connection's TLS state from wire_channel_take. */
    void (*serve_state)(void *context, const struct preamble *preamble, int fd);
    /* Called for each message, whose sender is message->server_id. The callback owns the entries,
     * which share one allocation, or the snapshot's configuration and data; message_free frees
     * them. The sender's address is valid only during the call. */
    void (*received)(void *context, struct raft_message *message);
    /* Optional. Called when a connection to or from the peer has ended. If the wire has ever sent
     * to that peer, and has no connection to it now, it reconnects without waiting for a message.
     */
    void (*disconnected)(void *context, raft_id peer);
    /* Optional. Called for each connection attempt that finds the peer's port closed. That means:
     * no connection from the peer is open, and the attempt was refused or ended before the peer's
     * first byte. A timeout is never reported.
     *
     * `disconnected` and `refused` are never called from within a wire_ function. Both may send
     * messages.
     */
    void (*refused)(void *context, raft_id peer);
};

struct wire;

/* Called when a message is written or dropped, so that its payloads may be freed. The callback must
 * not call a wire_ function. */
typedef void (*wire_done)(void *owner);

/* Creates the wire, and binds every address of `listen` (HOST:PORT). `tls` is borrowed, and may be
 * NULL. Returns 0, or -1 with a message in `error_text`. */
int wire_open(uv_loop_t *loop, const char *listen, struct tls *tls,
              const struct wire_callbacks *callbacks, void *context, struct wire **ret_wire,
              char *error_text, size_t error_text_size);
/* The bound port. */
int wire_port(const struct wire *wire);
/* Begins to accept connections. `id` and `address` identify this node in its preambles. Returns 0
 * or a libuv error. */
int wire_start(struct wire *wire, raft_id id, const char *address);
/* Begins to listen without accepting: the kernel queues new connections until wire_start. */
void wire_queue(struct wire *wire);
/* Sends the message to message->server_id at message->server_address. Calls `done` once, perhaps
 * before it returns. The payloads must stay valid until then; everything else is copied. The caller
 * must limit the queued messages. Returns 0, or RAFT_NOMEM without calling `done`. */
int wire_send(struct wire *wire, const struct raft_message *message, wire_done done, void *owner);
/* Holds writes back while `is_corked` is true, so that the messages to a peer share one write. It
 * has no effect on TLS connections. */
void wire_cork(struct wire *wire, bool is_corked);
/* Returns whether the connection to the peer and the connection from it have both been open since
 * `since_ms`, so that no message was lost since then. */
bool wire_is_unbroken(struct wire *wire, raft_id peer, uint64_t since_ms);
/* How many connections have ended because of damaged bytes. */
uint64_t wire_damaged(const struct wire *wire);
/* Returns the TLS channel of the connection passed to serve_state, or NULL without TLS. The caller
 * then owns it. Call it only within that callback. */
struct tls_channel *wire_channel_take(struct wire *wire);
/* Drops all messages, and frees the wire. No callback is called afterwards. The loop must run until
 * libuv has closed the connections. Do not call it from a callback of the wire. */
void wire_close(struct wire *wire);

#endif
