/* Sends messages to peers, over one connection to each. See sender.h.
 *
 * 1. A message is encoded, and offered to the backlog (backlog.h). The backlog holds large messages
 *    back, and cuts them into slices. The peer acknowledges each slice with a "receipt".
 * 2. Whatever the backlog lets pass joins the sender's write queue.
 * 3. Without TLS, several queued messages share one write. With TLS, each message is encrypted and
 *    written in "pieces" of at most PIECE_BYTES_MAX.
 *
 * When a connection ends, all its queued messages are dropped. A failed connection attempt is
 * retried as long as messages wait.
 */
#include "cluster/peer/sender.h"

#include "cluster/peer/backlog.h"
#include "cluster/peer/stream.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The minimum time between the starts of two connection attempts. */
#define PAUSE_MS 100
/* How long a message waits for a connection. */
#define WAIT_MS_MAX 1000
/* Connection attempts rotate their starting address through at most this many addresses of a peer.
 */
#define ADDRESSES_MAX 16
/* With TLS, the most plaintext in one write. Encryption also pauses while libuv holds this many
 * bytes. */
#define PIECE_BYTES_MAX (1u << 20)

/* The most buffers in one write that combines several messages. */
#define SHARED_BUFFERS_MAX 16

/* One write of encrypted bytes. It is freed in libuv's write callback. */
struct piece {
    uv_write_t write;
    uv_buf_t bytes;
    bool ends_message;
};

struct sender {
    struct senders *senders;
    struct sender *next;
    uv_loop_t *loop;
    raft_id peer;
    char *address;
    /* The last preamble (a connection's first bytes) sent to the peer lacked the id of the peer's
     * data directory. */
    bool names_no_incarnation;
    struct call *call;           /* The running connection attempt, or NULL */
    uv_tcp_t *stream;            /* NULL: not connected */
    struct tls_channel *channel; /* NULL: not connected by TLS */
    char input[512];
    uv_timer_t pause; /* Delays the next attempt */
    uint64_t connected_ms;
    struct backlog backlog;
    uint64_t attempted_ms; /* When the last attempt began; 0: never */
    /* How often a failed attempt has moved on to the peer's next address. */
    unsigned n_addresses_skipped;
    /* The write queue: messages and slices that have passed the backlog, in order. Without a
     * connection they all wait. Without TLS, libuv has the items before `unwritten`; the last item
     * of each combined write carries libuv's request. If an item with a request is dropped, it is
     * freed only in libuv's callback. */
    struct send_item *first;
    struct send_item **end;
    struct send_item *unwritten;
    struct send_item *unencrypted; /* With TLS: the first item that is not fully encrypted yet */
    size_t pieces_bytes;           /* Encrypted bytes whose writes have not completed yet */
};

/* ---- The queue of items to write ---- */

static void push(struct sender *sender, struct send_item *sending)
{
    sending->sender = sender;
    *sender->end = sending;
    sender->end = &sending->next;
    struct send_item **next = sender->channel != NULL ? &sender->unencrypted : &sender->unwritten;
    if (sender->stream != NULL && *next == NULL) {
        *next = sending;
    }
}

static void release_first(struct sender *sender)
{
    struct send_item *sending = sender->first;
    sender->first = sending->next;
    if (sender->first == NULL) {
        sender->end = &sender->first;
    }
    send_item_end(sending);
}

/* ---- Connecting, writing, and reading receipts ---- */

static void disconnect(struct sender *sender)
{
    if (sender->stream != NULL) {
        stream_close(sender->stream);
        sender->stream = NULL;
    }
    tls_channel_free(sender->channel);
    sender->channel = NULL;
    sender->unencrypted = sender->unwritten = NULL;
    sender->pieces_bytes = 0;
    while (sender->first != NULL) {
        release_first(sender);
    }
    backlog_clear(&sender->backlog);
}

static void attempt(struct sender *sender);

/* Handles a connection that the peer or the network has ended. If the peer had sent a receipt, it
 * reconnects, to learn whether the peer still runs. A peer that rejects this node sends no receipt,
 * and is contacted again only for a new message. */
static void connection_lost(struct sender *sender)
{
    const struct senders *senders = sender->senders;
    const raft_id peer = sender->peer;
    const bool has_receipt = sender->backlog.is_accepted;
    const bool is_refused = !has_receipt && sender->channel == NULL;
    disconnect(sender);
    if (has_receipt) {
        attempt(sender);
    }
    senders->disconnected(senders->calls.context, peer);
    if (is_refused) {
        senders->refused(senders->calls.context, peer);
    }
}

static void on_written(uv_write_t *write, int status)
{
    struct send_item *sending = write->data;
    struct sender *sender = sending->sender;
    if (sender != NULL) {
        while (sender->first != sending) {
            assert(!sender->first->written);
            release_first(sender);
        }
        sending->written = false;
        release_first(sender);
        if (status != 0) {
            connection_lost(sender);
        }
        return;
    }
    free(sending);
}

/* Writes as much as the socket takes now, and advances the buffers. Returns true if everything was
 * written. This saves the two system calls with which libuv completes an asynchronous write. */
static bool try_write(uv_stream_t *stream, uv_buf_t *buffers, size_t n)
{
    assert(buffers[n - 1].len > 0);
    const int written = uv_try_write(stream, buffers, (unsigned)n);
    size_t left = written > 0 ? (size_t)written : 0;
    for (size_t i = 0; i < n; i++) {
        const size_t part = buffers[i].len < left ? buffers[i].len : left;
        buffers[i].base += part;
        buffers[i].len -= part;
        left -= part;
    }
    return buffers[n - 1].len == 0;
}

/* Writes the queued items to a connection without TLS, combining several in one write. On failure
 * it shuts the socket down, and on_read then closes the connection. */
static void plain_write(struct sender *sender)
{
    uv_stream_t *stream = (uv_stream_t *)sender->stream;
    while (sender->unwritten != NULL) {
        const bool is_first = sender->unwritten == sender->first;
        struct send_item *last = sender->unwritten;
        uv_buf_t shared[SHARED_BUFFERS_MAX];
        size_t n = 0;
        for (struct send_item *at = last; at != NULL && n + at->n_buffers <= SHARED_BUFFERS_MAX;
             at = at->next) {
            memcpy(shared + n, at->buffers, at->n_buffers * sizeof(*shared));
            n += at->n_buffers;
            last = at;
        }
        sender->unwritten = last->next;
        if (is_first && n > 0 && try_write(stream, shared, n)) {
            while (sender->first != NULL && sender->first != sender->unwritten) {
                release_first(sender);
            }
            continue;
        }
        last->written = uv_write(&last->write, stream, n > 0 ? shared : last->buffers,
                                 (unsigned)(n > 0 ? n : last->n_buffers), on_written) == 0;
        if (!last->written) {
            stream_break(sender->stream);
        }
    }
}

/* Encrypts the next part of the message. Returns NULL if TLS fails, or memory runs out. */
static struct piece *piece_new(struct tls_channel *channel, struct send_item *sending)
{
    size_t left = 0;
    for (size_t i = sending->n_used; i < sending->n_buffers && left < PIECE_BYTES_MAX; i++) {
        left += sending->buffers[i].len;
    }
    left = left < PIECE_BYTES_MAX ? left : PIECE_BYTES_MAX;
    int error = tls_channel_reserve(channel, left);
    while (left > 0 && error == 0) {
        uv_buf_t *buffer = &sending->buffers[sending->n_used];
        const size_t n = buffer->len < left ? buffer->len : left;
        error = tls_channel_write(channel, buffer->base, n);
        buffer->base += n;
        buffer->len -= n;
        left -= n;
        sending->n_used += buffer->len == 0;
    }
    if (error != 0 || tls_channel_flush(channel) != 0) {
        return NULL;
    }
    struct piece *piece = malloc(sizeof(*piece));
    if (piece != NULL) {
        piece->write.data = piece;
        piece->bytes.base = tls_channel_take(channel, &piece->bytes.len);
        piece->ends_message = sending->n_used == sending->n_buffers;
    }
    return piece;
}

static void piece_free(struct piece *piece)
{
    free(piece->bytes.base);
    free(piece);
}

static void on_piece_written(uv_write_t *write, int status);

/* Encrypts and writes queued items as long as the socket takes everything. On failure it shuts the
 * socket down, and on_read then closes the connection. */
static void pieces_write(struct sender *sender)
{
    uv_stream_t *stream = (uv_stream_t *)sender->stream;
    while (sender->unencrypted != NULL && sender->pieces_bytes < PIECE_BYTES_MAX &&
           uv_stream_get_write_queue_size(stream) == 0) {
        struct piece *piece = piece_new(sender->channel, sender->unencrypted);
        if (piece == NULL ||
            uv_write(&piece->write, stream, &piece->bytes, 1, on_piece_written) != 0) {
            if (piece != NULL) {
                piece_free(piece);
            }
            stream_break(sender->stream);
            return;
        }
        sender->pieces_bytes += piece->bytes.len;
        if (piece->ends_message) {
            sender->unencrypted = sender->unencrypted->next;
        }
    }
}

static void on_piece_written(uv_write_t *write, int status)
{
    struct piece *piece = write->data;
    /* If the stream is closing, its struct sender may have been freed already. */
    struct sender *sender =
        uv_is_closing((uv_handle_t *)write->handle) ? NULL : write->handle->data;
    const bool ends_message = piece->ends_message;
    const size_t bytes = piece->bytes.len;
    piece_free(piece);
    if (sender == NULL) {
        return;
    }
    if (status != 0) {
        connection_lost(sender);
        return;
    }
    sender->pieces_bytes -= bytes;
    if (ends_message) {
        release_first(sender);
    }
    pieces_write(sender);
}

/* Moves all items that the backlog releases to the write queue, and writes them. Without a
 * connection they stay in the backlog, where they expire as whole messages. */
static void flush(struct sender *sender)
{
    if (sender->stream == NULL) {
        return;
    }
    const uint64_t now = uv_now(sender->loop);
    for (struct send_item *next; (next = backlog_next(&sender->backlog, now)) != NULL;) {
        push(sender, next);
    }
    if (sender->channel != NULL) {
        pieces_write(sender);
    } else if (!sender->senders->is_corked) {
        plain_write(sender);
    }
}

static void on_alloc(uv_handle_t *handle, size_t, uv_buf_t *buffer)
{
    struct sender *sender = handle->data;
    *buffer = uv_buf_init(sender->input, sizeof(sender->input));
}

/* Passes `n` received bytes from sender->input to the backlog, decrypted if necessary. Returns
 * false if they are not valid receipts. */
static bool receipts_read(struct sender *sender, size_t n)
{
    const uint64_t now = uv_now(sender->loop);
    if (sender->channel == NULL) {
        return backlog_receive(&sender->backlog, sender->input, n, now);
    }
    tls_channel_feed(sender->channel, sender->input, n);
    for (;;) {
        char bytes[64];
        const ssize_t part = tls_channel_read(sender->channel, bytes, sizeof(bytes));
        if (part <= 0 || !backlog_receive(&sender->backlog, bytes, (size_t)part, now)) {
            return part == 0;
        }
    }
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *)
{
    struct sender *sender = stream->data;
    if (n >= 0 && receipts_read(sender, (size_t)n)) {
        flush(sender);
        return;
    }
    /* Log damage only if the bytes should have been a receipt. First bytes of another size are a
     * rejection, or come from a program that is not a peer. */
    const bool is_trusted = sender->channel == NULL || tls_channel_is_trusted(sender->channel);
    if (is_trusted && (n == SLICE_RECEIPT_BYTES || (n > 0 && sender->backlog.is_accepted))) {
        connection_log_write(&sender->senders->calls.connection_log, uv_now(sender->loop),
                             CONNECTION_LOG_DAMAGED, sender->address, "they are no receipt");
    }
    connection_lost(sender);
}

/* Writes the preamble, and then the messages that wait. */
static int plain_begin(struct sender *sender)
{
    unsigned char *head;
    struct send_item *sending = send_item_new(1, PREAMBLE_BYTES, &head);
    if (sending == NULL) {
        return UV_ENOMEM;
    }
    struct preamble preamble = {.kind = PREAMBLE_RAFT, .destination = sender->peer};
    sender->senders->calls.introduce(sender->senders->calls.context, sender->peer, &preamble);
    preamble_encode(&preamble, head);
    sending->sender = sender;
    sending->next = sender->first;
    if (sender->first == NULL) {
        sender->end = &sending->next;
    }
    sender->first = sender->unwritten = sending;
    plain_write(sender);
    return 0;
}

static int connection_begin(struct sender *sender)
{
    sender->stream->data = sender;
    int error = uv_read_start((uv_stream_t *)sender->stream, on_alloc, on_read);
    if (error != 0) {
        return error;
    }
    sender->connected_ms = uv_now(sender->loop);
    if (sender->channel == NULL) {
        return plain_begin(sender);
    }
    sender->unencrypted = sender->first;
    flush(sender);
    return 0;
}

/* Handles the result of a connection attempt. After a failure it drops the messages that have
 * waited too long, and retries if any are left. */
static void on_attempted(void *owner, uv_tcp_t *stream, struct tls_channel *channel, bool try_other,
                         bool refused)
{
    struct sender *sender = owner;
    sender->call = NULL;
    sender->stream = stream;
    sender->channel = channel;
    if (stream != NULL) {
        if (connection_begin(sender) != 0) {
            disconnect(sender);
        }
        return;
    }
    sender->n_addresses_skipped += try_other;
    const uint64_t now = uv_now(sender->loop);
    const uint64_t expired_ms = now > WAIT_MS_MAX ? now - WAIT_MS_MAX : 0;
    while (sender->first != NULL && sender->first->since_ms <= expired_ms) {
        release_first(sender);
    }
    backlog_expire(&sender->backlog, expired_ms);
    if (sender->first != NULL || sender->backlog.first != NULL) {
        attempt(sender);
    }
    if (refused) {
        sender->senders->refused(sender->senders->calls.context, sender->peer);
    }
}

static void on_pause_over(uv_timer_t *timer)
{
    attempt(timer->data);
}

/* Begins a connection attempt now, or when the pause is over. Does nothing if a connection or an
 * attempt exists. That can happen even in on_pause_over: libuv stops all due timers before it calls
 * the first, so another timer's callback may already have sent a message. */
static void attempt(struct sender *sender)
{
    if (sender->stream != NULL || sender->call != NULL) {
        return;
    }
    uint64_t now = uv_now(sender->loop);
    uint64_t next_ms = sender->attempted_ms + PAUSE_MS;
    if (now < next_ms && sender->attempted_ms != 0) {
        uv_timer_start(&sender->pause, on_pause_over, next_ms - now, 0);
        return;
    }
    sender->attempted_ms = now;
    sender->call = call_begin(&sender->senders->calls, sender->peer, sender->address,
                              sender->n_addresses_skipped % ADDRESSES_MAX, on_attempted, sender);
    if (sender->call == NULL) {
        on_attempted(sender, NULL, NULL, false, false);
    }
}

/* ---- Creating, finding and closing the sender of each peer ---- */

/* Creates the sender for a peer, and adds it to the list. Returns NULL if out of memory. */
static struct sender *sender_new(struct senders *senders, raft_id peer, const char *address)
{
    struct sender *sender = calloc(1, sizeof(*sender));
    if (sender == NULL || (sender->address = strdup(address)) == NULL) {
        free(sender);
        return NULL;
    }
    sender->senders = senders;
    sender->next = senders->first;
    senders->first = sender;
    sender->loop = senders->calls.loop;
    sender->peer = peer;
    sender->end = &sender->first;
    uv_timer_init(sender->loop, &sender->pause);
    sender->pause.data = sender;
    return sender;
}

static void on_pause_closed(uv_handle_t *handle)
{
    struct sender *sender = handle->data;
    free(sender->address);
    free(sender);
}

/* Unlinks the sender at *link, drops its messages, and closes it. */
static void sender_close(struct sender **link)
{
    struct sender *sender = *link;
    *link = sender->next;
    if (sender->call != NULL) {
        call_cancel(sender->call);
    }
    disconnect(sender);
    uv_close((uv_handle_t *)&sender->pause, on_pause_closed);
}

static struct sender **sender_find(struct senders *senders, raft_id peer)
{
    struct sender **link = &senders->first;
    while (*link != NULL && (*link)->peer != peer) {
        link = &(*link)->next;
    }
    return link;
}

void senders_introduced(struct senders *senders, const struct preamble *preamble)
{
    struct sender *sender = *sender_find(senders, preamble->destination);
    if (sender != NULL) {
        sender->names_no_incarnation = preamble->incarnation == 0;
    }
}

/* Returns whether the connection must be replaced, because the peer's incarnation (the random id of
 * its data directory) has become known. A preamble without that id is accepted even by a peer whose
 * directory was wiped, and such a peer must not count as the old voter. */
static bool is_outdated(struct sender *sender)
{
    if (!sender->names_no_incarnation) {
        return false;
    }
    struct preamble preamble = {.kind = PREAMBLE_RAFT, .destination = sender->peer};
    sender->senders->calls.introduce(sender->senders->calls.context, sender->peer, &preamble);
    return preamble.incarnation != 0;
}

/* Returns the peer's sender, and creates it if necessary. A sender that has another address, or is
 * outdated, is replaced. Returns NULL if out of memory. */
static struct sender *sender_for(struct senders *senders, raft_id peer, const char *address)
{
    struct sender **link = sender_find(senders, peer);
    if (*link != NULL && strcmp((*link)->address, address) == 0 && !is_outdated(*link)) {
        return *link;
    }
    if (*link != NULL) {
        sender_close(link);
    }
    return sender_new(senders, peer, address);
}

int senders_send(struct senders *senders, const struct raft_message *message, wire_done done,
                 void *owner)
{
    struct sender *sender = sender_for(senders, message->server_id, message->server_address);
    if (sender == NULL) {
        return RAFT_NOMEM;
    }
    struct send_item *sending = send_item_of_message(message);
    if (sending == NULL) {
        return RAFT_NOMEM;
    }
    sending->done = done;
    sending->owner = owner;
    sending->since_ms = uv_now(sender->loop);
    if (!backlog_add(&sender->backlog, message, sending, sending->since_ms)) {
        push(sender, sending);
    }
    flush(sender);
    if (!uv_is_active((uv_handle_t *)&sender->pause)) {
        attempt(sender);
    }
    return 0;
}

void senders_reconnect(struct senders *senders, raft_id peer)
{
    struct sender *sender = *sender_find(senders, peer);
    if (sender != NULL && sender->stream == NULL && sender->call == NULL) {
        uv_timer_stop(&sender->pause);
        sender->attempted_ms = 0;
        attempt(sender);
    }
}

uint64_t senders_connected_ms(struct senders *senders, raft_id peer)
{
    const struct sender *sender = *sender_find(senders, peer);
    return sender != NULL && sender->stream != NULL ? sender->connected_ms : UINT64_MAX;
}

void senders_cork(struct senders *senders, bool is_corked)
{
    senders->is_corked = is_corked;
    for (struct sender *sender = senders->first; sender != NULL && !is_corked;
         sender = sender->next) {
        plain_write(sender);
    }
}

void senders_close(struct senders *senders)
{
    while (senders->first != NULL) {
        sender_close(&senders->first);
    }
}
