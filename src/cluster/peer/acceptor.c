/* Accepts connections from peers, and reads the preamble: the first bytes, which say who connects.
 * With TLS, the "greeting" (tls_greeting.h) also checks both certificates. See acceptor.h. */
#include "cluster/peer/acceptor.h"

#include "cluster/peer/connection_log.h"
#include "cluster/peer/stream.h"
#include "cluster/peer/tls_greeting.h"
#include "runtime/listeners.h"
#include "runtime/source.h"
#include "security/throttle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INCOMING_MAX    64
#define INCOMING_MS_MAX 5000
#define LISTEN_BACKLOG  128
/* The limit on connections accepted in one loop iteration, so that a flood cannot block the loop.
 */
#define ACCEPTS_PER_TURN_MAX 16
/* The rate limit on TLS handshakes from one address. A handshake blocks the loop for about a
 * millisecond. A peer tries at most ten a second, and several peers may share an address. */
#define HANDSHAKES_BURST      32
#define HANDSHAKE_INTERVAL_US 20000

/* A connection whose preamble is incomplete. */
struct incoming {
    struct acceptor *acceptor;
    struct incoming *next; /* The next older connection */
    uv_tcp_t *stream;      /* NULL once the `accepted` callback owns it */
    uv_timer_t timer;
    struct source source, network;
    struct tls_greeting greeting; /* Its `channel` is NULL unless a TLS handshake has begun */
    size_t n;
    unsigned char bytes[PREAMBLE_BYTES];
};

struct acceptor {
    uv_loop_t *loop;
    struct tls *tls;
    struct throttle *handshakes; /* The rate limiter of handshakes; NULL without TLS */
    acceptor_accepted accepted;
    void *context;
    struct listeners sockets; /* Bound sockets that are not handed to libuv yet */
    uv_tcp_t listeners[LISTENERS_MAX];
    /* The listener has a connection to accept in the next loop iteration. */
    bool waits[LISTENERS_MAX];
    size_t n_listeners;
    uv_idle_t next_turn;
    unsigned n_accepts; /* Connections offered in this loop iteration */
    size_t n_open;      /* Handles that are not closed yet */
    struct incoming *incoming;
    unsigned n_incoming;
    struct connection_log connection_log;
    char input[4096]; /* The read buffer that all TLS handshakes share */
};

/* ---- Closing or handing over an incoming connection ---- */

static void incoming_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* Unlinks the pending connection, and begins to free it. Closes its stream unless that was handed
 * over. */
static void incoming_finish(struct incoming *incoming)
{
    struct incoming **link = &incoming->acceptor->incoming;
    while (*link != incoming) {
        link = &(*link)->next;
    }
    *link = incoming->next;
    incoming->acceptor->n_incoming--;
    if (incoming->stream != NULL) {
        stream_close(incoming->stream);
        tls_channel_free(incoming->greeting.channel);
    }
    uv_close((uv_handle_t *)&incoming->timer, incoming_closed);
}

static void incoming_hand_over(struct incoming *incoming, const struct preamble *preamble)
{
    struct acceptor *acceptor = incoming->acceptor;
    uv_tcp_t *stream = incoming->stream;
    uv_read_stop((uv_stream_t *)stream);
    incoming->stream = NULL;
    incoming_finish(incoming);
    acceptor->accepted(acceptor->context, preamble, stream, incoming->greeting.channel);
}

static void incoming_log(const struct incoming *incoming, const char *reason)
{
    struct acceptor *acceptor = incoming->acceptor;
    char address[SOURCE_TEXT_BYTES];
    source_text(&incoming->source, address);
    connection_log_write(&acceptor->connection_log, uv_now(acceptor->loop), CONNECTION_LOG_REFUSED,
                         address, reason);
}

static void incoming_refuse(struct incoming *incoming, const char *reason)
{
    incoming_log(incoming, reason);
    incoming_finish(incoming);
}

/* Closes a connection that may come from a real peer. With TLS on, it first sends a TLS alert.
 * Otherwise the peer would conclude that this node has no TLS, and might reconnect unencrypted. */
static void incoming_close_with_alert(struct incoming *incoming)
{
    char internal_error[] = {21, 3, 3, 0, 2, 2, 80};
    const uv_buf_t alert = uv_buf_init(internal_error, sizeof(internal_error));
    if (incoming->acceptor->handshakes != NULL && incoming->n == 0) {
        (void)uv_try_write((uv_stream_t *)incoming->stream, &alert, 1);
    }
    incoming_finish(incoming);
}

static void incoming_timeout(uv_timer_t *timer)
{
    struct incoming *incoming = timer->data;
    if (incoming->greeting.channel != NULL) {
        incoming_log(incoming, "it has not finished the handshake in time");
    }
    incoming_close_with_alert(incoming);
}

/* ---- Reading the preamble or the TLS handshake ---- */

static void greeting_continue(struct incoming *incoming, const void *bytes, size_t n)
{
    struct tls_greeting *greeting = &incoming->greeting;
    const enum tls_greeting_result result = tls_greeting_step(greeting, bytes, n);
    stream_send_output(incoming->stream, greeting->channel);
    if (result == TLS_GREETING_REFUSED) {
        incoming_refuse(incoming, greeting->refusal);
    } else if (result == TLS_GREETING_DONE) {
        tls_channel_feed(greeting->channel, NULL, 0);
        incoming_hand_over(incoming, &greeting->preamble);
    }
}

/* Begins the TLS handshake with the first `n` bytes, unless TLS is off or the rate limit is
 * reached. */
static void greeting_begin(struct incoming *incoming, size_t n)
{
    struct acceptor *acceptor = incoming->acceptor;
    const struct source *network = &incoming->network;
    const uint64_t now_us = uv_now(acceptor->loop) * 1000;
    if (acceptor->handshakes == NULL) {
        incoming_refuse(incoming, "it calls by TLS, which is off here. With tls-peers=optional it "
                                  "calls again without");
    } else if (throttle_wait_us(acceptor->handshakes, network, sizeof(*network), now_us) > 0) {
        incoming_log(incoming, "too many handshakes come from this address");
        incoming_close_with_alert(incoming);
    } else if (tls_greeting_accept(&incoming->greeting, acceptor->tls) != 0) {
        incoming_close_with_alert(incoming);
    } else {
        throttle_count(acceptor->handshakes, network, sizeof(*network), now_us);
        greeting_continue(incoming, incoming->bytes, n);
    }
}

/* Handles `n` more bytes of an unencrypted preamble. Hands the connection over once the preamble is
 * complete and valid. */
static void plain_continue(struct incoming *incoming, size_t n)
{
    if (tls_mode(incoming->acceptor->tls, TLS_PEERS) == TLS_REQUIRED) {
        incoming_refuse(incoming, "it calls without TLS, and tls-peers is required here");
        return;
    }
    incoming->n += n;
    if (incoming->n < sizeof(incoming->bytes)) {
        return;
    }
    struct preamble preamble;
    if (preamble_decode(incoming->bytes, &preamble)) {
        incoming_hand_over(incoming, &preamble);
        return;
    }
    if (preamble_is_damaged(incoming->bytes)) {
        char address[SOURCE_TEXT_BYTES];
        source_text(&incoming->source, address);
        connection_log_write(&incoming->acceptor->connection_log, uv_now(incoming->acceptor->loop),
                             CONNECTION_LOG_DAMAGED, address, "the preamble has a wrong checksum");
    }
    incoming_finish(incoming);
}

static void incoming_alloc(uv_handle_t *handle, size_t, uv_buf_t *buffer)
{
    struct incoming *incoming = handle->data;
    *buffer = incoming->greeting.channel != NULL
                  ? uv_buf_init(incoming->acceptor->input, sizeof(incoming->acceptor->input))
                  : uv_buf_init((char *)incoming->bytes + incoming->n,
                                (unsigned)(sizeof(incoming->bytes) - incoming->n));
}

static void incoming_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buffer)
{
    struct incoming *incoming = stream->data;
    if (n == 0) {
        return;
    }
    if (n < 0) {
        incoming_finish(incoming);
    } else if (incoming->greeting.channel != NULL) {
        greeting_continue(incoming, buffer->base, (size_t)n);
    } else if (incoming->bytes[0] == TLS_CHANNEL_FIRST_BYTE) {
        greeting_begin(incoming, (size_t)n);
    } else {
        plain_continue(incoming, (size_t)n);
    }
}

/* ---- Accepting ---- */

/* Chooses the pending connection to drop: the oldest from the address with the most connections. */
static struct incoming *incoming_most_dispensable(const struct acceptor *acceptor)
{
    struct incoming *found = acceptor->incoming;
    unsigned most = 0;
    for (struct incoming *one = acceptor->incoming; one != NULL; one = one->next) {
        unsigned n_newer = 0;
        for (const struct incoming *newer = acceptor->incoming; newer != one; newer = newer->next) {
            n_newer += memcmp(&newer->network, &one->network, sizeof(one->network)) == 0;
        }
        if (n_newer >= most) {
            most = n_newer;
            found = one;
        }
    }
    return found;
}

static void connection_accept(struct acceptor *acceptor, uv_tcp_t *listener)
{
    uv_tcp_t *stream = stream_new(acceptor->loop);
    if (stream == NULL) {
        acceptor->waits[listener - acceptor->listeners] = true;
        return;
    }
    struct incoming *incoming = calloc(1, sizeof(*incoming));
    uv_os_fd_t fd;
    if (uv_accept((uv_stream_t *)listener, (uv_stream_t *)stream) != 0 || incoming == NULL ||
        uv_fileno((uv_handle_t *)stream, &fd) != 0) {
        free(incoming);
        stream_close(stream);
        return;
    }
    stream_configure(stream);
    incoming->acceptor = acceptor;
    incoming->stream = stream;
    incoming->source = source_of_socket(fd, NULL);
    incoming->network = source_network(&incoming->source);
    incoming->next = acceptor->incoming;
    acceptor->incoming = incoming;
    acceptor->n_incoming++;
    uv_timer_init(acceptor->loop, &incoming->timer);
    incoming->timer.data = stream->data = incoming;
    uv_timer_start(&incoming->timer, incoming_timeout, INCOMING_MS_MAX, 0);
    if (uv_read_start((uv_stream_t *)stream, incoming_alloc, incoming_read) != 0) {
        incoming_close_with_alert(incoming);
    } else if (acceptor->n_incoming > INCOMING_MAX) {
        struct incoming *dispensable = incoming_most_dispensable(acceptor);
        incoming_log(dispensable, "too many connections wait, and most come from this address");
        incoming_close_with_alert(dispensable);
    }
}

static void on_next_turn(uv_idle_t *idle)
{
    struct acceptor *acceptor = idle->data;
    bool waits = false;
    acceptor->n_accepts = 0;
    for (size_t i = 0; i < acceptor->n_listeners; i++) {
        if (acceptor->waits[i]) {
            acceptor->waits[i] = false;
            connection_accept(acceptor, &acceptor->listeners[i]);
        }
        waits = waits || acceptor->waits[i];
    }
    if (!waits) {
        uv_idle_stop(idle);
    }
}

/* libuv's callback for a new connection: accepts it, or defers it to the next loop iteration.
 * Deferring pauses the listener, since libuv offers no further connection before uv_accept. */
static void on_connection(uv_stream_t *server, int status)
{
    struct acceptor *acceptor = server->data;
    uv_tcp_t *listener = (uv_tcp_t *)server;
    if (status != 0) {
        return;
    }
    uv_idle_start(&acceptor->next_turn, on_next_turn);
    if (++acceptor->n_accepts > ACCEPTS_PER_TURN_MAX) {
        acceptor->waits[listener - acceptor->listeners] = true;
    } else {
        connection_accept(acceptor, listener);
    }
}

/* ---- Opening and closing ---- */

struct acceptor *acceptor_open(uv_loop_t *loop, const char *listen, struct tls *tls,
                               acceptor_accepted accepted, void *context, char *error_text,
                               size_t error_text_size)
{
    struct acceptor *acceptor = calloc(1, sizeof(*acceptor));
    if (acceptor == NULL ||
        (tls_mode(tls, TLS_PEERS) != TLS_OFF &&
         (acceptor->handshakes = throttle_new(HANDSHAKES_BURST, HANDSHAKE_INTERVAL_US)) == NULL)) {
        snprintf(error_text, error_text_size, "out of memory");
        goto fail;
    }
    if (listeners_bind(listen, false, &acceptor->sockets, error_text, error_text_size) != 0) {
        goto fail;
    }
    acceptor->loop = loop;
    acceptor->tls = tls;
    acceptor->accepted = accepted;
    acceptor->context = context;
    acceptor->n_listeners = acceptor->sockets.n;
    acceptor->n_open = acceptor->n_listeners + 1;
    uv_idle_init(loop, &acceptor->next_turn);
    acceptor->next_turn.data = acceptor;
    for (size_t i = 0; i < acceptor->n_listeners; i++) {
        uv_tcp_init(loop, &acceptor->listeners[i]);
        acceptor->listeners[i].data = acceptor;
    }
    return acceptor;
fail:
    if (acceptor != NULL) {
        throttle_free(acceptor->handshakes);
    }
    free(acceptor);
    return NULL;
}

int acceptor_port(const struct acceptor *acceptor)
{
    return acceptor->sockets.port;
}

uint64_t acceptor_damaged(const struct acceptor *acceptor)
{
    return acceptor->connection_log.n_damaged;
}

void acceptor_queue(struct acceptor *acceptor)
{
    for (size_t i = 0; i < acceptor->sockets.n; i++) {
        /* If this fails, acceptor_start tries again and reports the error. */
        (void)listen(acceptor->sockets.fds[i], LISTEN_BACKLOG);
    }
}

int acceptor_start(struct acceptor *acceptor)
{
    struct listeners *sockets = &acceptor->sockets;
    int error = 0;
    while (error == 0 && sockets->n > 0) {
        uv_tcp_t *listener = &acceptor->listeners[sockets->n - 1];
        error = uv_tcp_open(listener, sockets->fds[sockets->n - 1]);
        if (error == 0) {
            sockets->n--;
            error = uv_listen((uv_stream_t *)listener, LISTEN_BACKLOG, on_connection);
        }
    }
    return error;
}

static void handle_closed(uv_handle_t *handle)
{
    struct acceptor *acceptor = handle->data;
    if (--acceptor->n_open == 0) {
        throttle_free(acceptor->handshakes);
        free(acceptor);
    }
}

void acceptor_close(struct acceptor *acceptor)
{
    while (acceptor->incoming != NULL) {
        incoming_close_with_alert(acceptor->incoming);
    }
    for (size_t i = 0; i < acceptor->n_listeners; i++) {
        uv_close((uv_handle_t *)&acceptor->listeners[i], handle_closed);
    }
    uv_close((uv_handle_t *)&acceptor->next_turn, handle_closed);
    listeners_close(&acceptor->sockets);
}
