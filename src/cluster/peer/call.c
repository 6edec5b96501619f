/* One attempt to open a connection to a peer: the TCP connect and, with TLS, the "greeting", in
 * which both sides check each other's certificates. See call.h. */
#include "cluster/peer/call.h"

#include "cluster/peer/connect.h"
#include "cluster/peer/stream.h"
#include "cluster/peer/tls_greeting.h"

#include <stdlib.h>

#define GREETING_MS_MAX 5000

struct call {
    struct calls *calls;
    raft_id peer;
    const char *address;
    unsigned first;
    call_done done; /* NULL once the attempt is cancelled */
    void *owner;
    bool is_plain;
    struct connect *connect; /* The running TCP connect, or NULL */
    uv_tcp_t *stream;        /* The connection; set only during the TLS greeting */
    uv_timer_t timer;
    struct tls_greeting greeting;
    bool has_answered; /* The peer has sent a byte */
    bool is_refused;
    char input[4096];
};

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void greeting_drop(struct call *call)
{
    if (call->stream != NULL) {
        stream_close(call->stream);
        call->stream = NULL;
    }
    tls_channel_free(call->greeting.channel);
    call->greeting.channel = NULL;
    uv_timer_stop(&call->timer);
}

static void finish(struct call *call, uv_tcp_t *stream, struct tls_channel *channel, bool try_other)
{
    uv_close((uv_handle_t *)&call->timer, on_timer_closed);
    if (call->done != NULL) {
        call->done(call->owner, stream, channel, try_other, call->is_refused);
    }
}

static void fail(struct call *call, const char *reason)
{
    connection_log_write(&call->calls->connection_log, uv_now(call->calls->loop),
                         CONNECTION_LOG_NOT_CALLED, call->address, reason);
    greeting_drop(call);
    finish(call, NULL, NULL, true);
}

static void on_connected(void *owner, uv_tcp_t *stream, bool late, bool refused);

static bool connect_to_peer(struct call *call)
{
    call->connect =
        connect_begin(call->calls->loop, call->address, call->first, on_connected, call);
    return call->connect != NULL;
}

/* ---- The TLS greeting ---- */

static void step(struct call *call, size_t n)
{
    const enum tls_greeting_result result = tls_greeting_step(&call->greeting, call->input, n);
    stream_send_output(call->stream, call->greeting.channel);
    if (result == TLS_GREETING_REFUSED) {
        fail(call, call->greeting.refusal);
    } else if (result == TLS_GREETING_DONE) {
        uv_read_stop((uv_stream_t *)call->stream);
        tls_channel_feed(call->greeting.channel, NULL, 0);
        finish(call, call->stream, call->greeting.channel, false);
    }
}

static void on_alloc(uv_handle_t *handle, size_t, uv_buf_t *buffer)
{
    struct call *call = handle->data;
    *buffer = uv_buf_init(call->input, sizeof(call->input));
}

/* Passes received bytes to the greeting. If the peer closes the connection before its first byte
 * and TLS is optional, it reconnects without TLS. */
static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *)
{
    struct call *call = stream->data;
    if (n > 0) {
        call->has_answered = true;
        step(call, (size_t)n);
    } else if (n == 0) {
        return;
    } else if (call->has_answered || (n != UV_EOF && n != UV_ECONNRESET)) {
        fail(call, "the connection has ended during the handshake");
    } else if (tls_mode(call->calls->tls, TLS_PEERS) == TLS_REQUIRED) {
        call->is_refused = true;
        fail(call, TLS_GREETING_UNANSWERED);
    } else {
        greeting_drop(call);
        call->is_plain = true;
        if (!connect_to_peer(call)) {
            finish(call, NULL, NULL, false);
        }
    }
}

static void on_time_out(uv_timer_t *timer)
{
    fail(timer->data, "it has not finished the handshake in time");
}

static void greet(struct call *call, uv_tcp_t *stream)
{
    struct calls *calls = call->calls;
    struct preamble preamble = {.kind = PREAMBLE_RAFT, .destination = call->peer};
    calls->introduce(calls->context, call->peer, &preamble);
    call->stream = stream;
    stream->data = call;
    if (tls_greeting_call(&call->greeting, calls->tls, &preamble) != 0 ||
        uv_read_start((uv_stream_t *)stream, on_alloc, on_read) != 0) {
        fail(call, "out of memory");
        return;
    }
    uv_timer_start(&call->timer, on_time_out, GREETING_MS_MAX, 0);
    step(call, 0);
}

/* ---- Starting and cancelling an attempt ---- */

static void on_connected(void *owner, uv_tcp_t *stream, bool late, bool refused)
{
    struct call *call = owner;
    struct calls *calls = call->calls;
    call->connect = NULL;
    call->is_refused = refused;
    if (stream != NULL && !call->is_plain) {
        greet(call, stream);
        return;
    }
    if (stream != NULL && tls_mode(calls->tls, TLS_PEERS) != TLS_OFF) {
        connection_log_write(&calls->connection_log, uv_now(calls->loop), CONNECTION_LOG_PLAIN,
                             call->address, "it does not speak TLS, and tls-peers is optional");
    }
    finish(call, stream, NULL, late);
}

struct call *call_begin(struct calls *calls, raft_id peer, const char *address, unsigned first,
                        call_done done, void *owner)
{
    struct call *call = malloc(sizeof(*call));
    if (call == NULL) {
        return NULL;
    }
    *call = (struct call){.calls = calls,
                          .peer = peer,
                          .address = address,
                          .first = first,
                          .done = done,
                          .owner = owner,
                          .is_plain = tls_mode(calls->tls, TLS_PEERS) == TLS_OFF};
    if (!connect_to_peer(call)) {
        free(call);
        return NULL;
    }
    uv_timer_init(calls->loop, &call->timer);
    call->timer.data = call;
    return call;
}

void call_cancel(struct call *call)
{
    call->done = NULL;
    if (call->connect != NULL) {
        connect_cancel(call->connect);
    }
    greeting_drop(call);
    finish(call, NULL, NULL, false);
}
