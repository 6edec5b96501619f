/* The network between nodes: joins the acceptor, the outgoing connections (sender.h) and the
 * incoming connections (receiver.h). See wire.h. */
#include "cluster/peer/wire.h"

#include "cluster/peer/acceptor.h"
#include "cluster/peer/receiver.h"
#include "cluster/peer/sender.h"
#include "cluster/peer/stream.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct wire {
    const struct wire_callbacks *callbacks;
    void *context;
    raft_id id;
    char address[PREAMBLE_ADDRESS_BYTES];
    struct acceptor *acceptor;
    struct senders senders;
    struct receivers receivers;
    /* The TLS state of a connection for a state transfer. Set only during the serve_state callback,
     * which takes it with wire_channel_take. */
    struct tls_channel *state_channel;
};

/* Passes a connection for a state transfer to the callback. The callback gets a duplicate of the
 * descriptor, since libuv closes the original with the stream. */
static void serve_state(struct wire *wire, const struct preamble *preamble, uv_tcp_t *stream,
                        struct tls_channel *channel)
{
    uv_os_fd_t fd;
    int copy = -1;
    if (uv_fileno((uv_handle_t *)stream, &fd) == 0) {
        copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    }
    stream_close(stream);
    wire->state_channel = channel;
    if (copy >= 0) {
        wire->callbacks->serve_state(wire->context, preamble, copy);
    }
    tls_channel_free(wire_channel_take(wire));
}

struct tls_channel *wire_channel_take(struct wire *wire)
{
    struct tls_channel *channel = wire->state_channel;
    wire->state_channel = NULL;
    return channel;
}

static void on_accepted(void *context, const struct preamble *preamble, uv_tcp_t *stream,
                        struct tls_channel *channel)
{
    struct wire *wire = context;
    if (!wire->callbacks->admit(wire->context, preamble)) {
        stream_close(stream);
        tls_channel_free(channel);
    } else if (preamble->kind == PREAMBLE_STATE) {
        serve_state(wire, preamble, stream, channel);
    } else {
        receivers_add(&wire->receivers, preamble, stream, channel);
    }
}

static void introduce(void *context, raft_id peer, struct preamble *preamble)
{
    struct wire *wire = context;
    preamble->source = wire->id;
    memcpy(preamble->address, wire->address, sizeof(wire->address));
    wire->callbacks->introduce(wire->context, peer, preamble);
    senders_introduced(&wire->senders, preamble);
}

static void on_received(void *context, struct raft_message *message)
{
    const struct wire *wire = context;
    wire->callbacks->received(wire->context, message);
}

static void on_disconnected(void *context, raft_id peer)
{
    const struct wire *wire = context;
    if (wire->callbacks->disconnected != NULL) {
        wire->callbacks->disconnected(wire->context, peer);
    }
}

/* Handles the end of an incoming connection, and reconnects to the peer to test whether it still
 * runs. A dying process closes its sockets one by one, so an earlier connection attempt may have
 * been refused already. on_refused ignores a refusal while a connection from the peer is open. */
static void on_receiver_disconnected(void *context, raft_id peer)
{
    struct wire *wire = context;
    senders_reconnect(&wire->senders, peer);
    on_disconnected(wire, peer);
}

static void on_refused(void *context, raft_id peer)
{
    const struct wire *wire = context;
    if (wire->callbacks->refused != NULL &&
        receivers_connected_ms(&wire->receivers, peer) == UINT64_MAX) {
        wire->callbacks->refused(wire->context, peer);
    }
}

int wire_open(uv_loop_t *loop, const char *listen, struct tls *tls,
              const struct wire_callbacks *callbacks, void *context, struct wire **ret_wire,
              char *error_text, size_t error_text_size)
{
    struct wire *wire = calloc(1, sizeof(*wire));
    if (wire == NULL) {
        snprintf(error_text, error_text_size, "out of memory");
        return -1;
    }
    wire->callbacks = callbacks;
    wire->context = context;
    wire->senders.calls =
        (struct calls){.loop = loop, .tls = tls, .introduce = introduce, .context = wire};
    wire->senders.disconnected = on_disconnected;
    wire->senders.refused = on_refused;
    wire->receivers.received = on_received;
    wire->receivers.disconnected = on_receiver_disconnected;
    wire->receivers.context = wire;
    wire->acceptor =
        acceptor_open(loop, listen, tls, on_accepted, wire, error_text, error_text_size);
    if (wire->acceptor == NULL) {
        free(wire);
        return -1;
    }
    *ret_wire = wire;
    return 0;
}

int wire_port(const struct wire *wire)
{
    return acceptor_port(wire->acceptor);
}

void wire_queue(struct wire *wire)
{
    acceptor_queue(wire->acceptor);
}

int wire_start(struct wire *wire, raft_id id, const char *address)
{
    wire->id = id;
    snprintf(wire->address, sizeof(wire->address), "%s", address);
    return acceptor_start(wire->acceptor);
}

int wire_send(struct wire *wire, const struct raft_message *message, wire_done done, void *owner)
{
    return senders_send(&wire->senders, message, done, owner);
}

void wire_cork(struct wire *wire, bool is_corked)
{
    senders_cork(&wire->senders, is_corked);
}

bool wire_is_unbroken(struct wire *wire, raft_id peer, uint64_t since_ms)
{
    return senders_connected_ms(&wire->senders, peer) <= since_ms &&
           receivers_connected_ms(&wire->receivers, peer) <= since_ms;
}

uint64_t wire_damaged(const struct wire *wire)
{
    return acceptor_damaged(wire->acceptor) + wire->senders.calls.connection_log.n_damaged +
           wire->receivers.connection_log.n_damaged;
}

void wire_close(struct wire *wire)
{
    acceptor_close(wire->acceptor);
    senders_close(&wire->senders);
    receivers_close(&wire->receivers);
    free(wire);
}
