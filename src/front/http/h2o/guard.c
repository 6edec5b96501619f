/* The guard filters the input of each HTTP/2 connection before libh2o ("the library") parses it.
 * guard.h explains why.
 *
 * This file overrides some functions of the library. h2o_http2_accept() tells the guard about a new
 * connection. h2o_socket_read_start() installs on_read() in place of the library's read callback.
 * The library calls that function at the start, and whenever it resumes reading after a slow client
 * has caught up.
 *
 * on_read() works on units: single frames, or whole header blocks. The input always begins with a
 * frame, because the library consumes only whole frames. These steps repeat:
 *
 * - Pass all harmless units at the start of the input to the library together.
 * - Drop or rewrite the next unit, or wait until it is complete.
 *
 * A client that violates the protocol, or cancels too many requests, gets GOAWAY.
 *
 * Each connection is used only by the thread of its event loop. The library's callback is the same
 * for all connections.
 */
#include "front/http/h2o/guard.h"

#include "base/clock.h"
#include "front/http/connection.h"
#include "front/http/h2o/guard_body.h"
#include "front/http/h2o/guard_clock.h"
#include "front/http/h2o/guard_frames.h"
#include "front/http/h2o/guard_headers.h"
#include "front/http/h2o/guard_http1.h"
#include "front/http/h2o/guard_streams.h"
#include "front/http/h2o/linger.h"
#include "front/loop/loop.h"
#include "front/loop/tls_socket.h"

#include <h2o/http2_internal.h>

#include <assert.h>
#include <dlfcn.h>
#include <stdatomic.h>

#define PREFACE_BYTES 24
/* The most frames that the library gets at once. This also bounds how many requests can be
 * cancelled before the guard counts them. */
#define FRAMES_AT_ONCE 100

/* A call of the library's parser. The call may close the connection and free all of its state. */
struct parsing {
    const h2o_socket_t *socket;
    bool closed;
};

static struct {
    void (*http2_accept)(h2o_accept_ctx_t *, h2o_socket_t *, struct timeval);
    void (*socket_read_start)(h2o_socket_t *, h2o_socket_cb);
    void (*socket_close)(h2o_socket_t *);
} library;
static _Atomic(h2o_socket_cb) library_on_read;
static thread_local bool accepting;
static thread_local struct parsing *parsing;

/* ---- Rate-limiting the requests that the client cancels or libh2o refuses ---- */

/* Returns how many streams the library has ended because of protocol errors of their clients. */
static uint64_t streams_refused(const h2o_context_t *context)
{
    uint64_t n = 0;

    for (size_t i = 0; i < H2O_HTTP2_ERROR_MAX; i++) {
        n += context->http2.events.protocol_level_errors[i];
    }
    return n;
}

/* Adds `n` cancelled or refused requests to the connection's count, which decays over time.
 * Expensive requests count more: each millisecond since `began_ms` adds one, up to `n`.
 *
 * Above a first limit, the connection accepts no new requests. If the client goes on cancelling up
 * to a second limit, the connection is closed at once.
 */
static void cancelled_count(h2o_http2_conn_t *http2, uint64_t n, uint64_t began_ms)
{
    static const char reason[] = "too many requests were cancelled at once";
    struct guard *guard = guard_of(http2->sock);
    const uint32_t most = 2 * guard_streams_max(http2);
    uint64_t now_ms = clock_now_ms();
    uint64_t took_ms = now_ms - began_ms;
    uint64_t forgotten = (now_ms - guard->forgotten_ms) * GUARD_CANCELLED_PER_S_MAX / 1000;

    if (forgotten > 0) {
        guard->cancelled -= forgotten < guard->cancelled ? (uint32_t)forgotten : guard->cancelled;
        guard->forgotten_ms = now_ms;
    }
    guard->cancelled += (uint32_t)(n + (took_ms < n ? took_ms : n));
    if (guard->cancelled > 2 * most + 2 * FRAMES_AT_ONCE) {
        guard_streams_abort(http2, H2O_HTTP2_ERROR_ENHANCE_YOUR_CALM, reason);
    } else if (guard->cancelled > most) {
        guard_streams_drain(http2, reason);
    }
}

/* ---- Checking and adjusting libh2o's state of a connection ---- */

/* Keeps the send windows of finished streams above zero.
 *
 * A stream that has sent everything stays in the library's list `streams_to_proceed` until the
 * write is complete. If its window were used up, an assertion in the library would fail as soon as
 * a frame opens the window.
 */
static void settle_windows(h2o_http2_conn_t *http2)
{
    const h2o_linklist_t *anchor = &http2->_write.streams_to_proceed;

    for (h2o_linklist_t *link = anchor->next; link != anchor; link = link->next) {
        h2o_http2_stream_t *stream = container_of(link, h2o_http2_stream_t, _refs.link);
        if (stream->state == H2O_HTTP2_STREAM_STATE_END_STREAM &&
            stream->output_window._avail <= 0) {
            stream->output_window._avail = 1;
        }
    }
}

/* Whether the connection is still open. If it is closing, discards its input, which would only pile
 * up. */
static bool is_open(h2o_socket_t *socket)
{
    const h2o_http2_conn_t *http2 = socket->data;

    if (http2->state < H2O_HTTP2_CONN_STATE_IS_CLOSING) {
        return true;
    }
    h2o_buffer_consume(&socket->input, socket->input->size);
    return false;
}

/* ---- Finding harmless frames, and passing them to libh2o ---- */

/* Frames at the start of the input that the library may get together. */
struct harmless {
    size_t bytes;
    /* Number of frames that count against the rate limit for cancelled requests: RST_STREAM for a
     * request that began in the same read of the socket, and SETTINGS other than
     * acknowledgements. */
    unsigned cancels;
    bool opens; /* The frames may open flow-control windows: call settle_windows() first */
    /* The frame or header block that follows these frames. Its kind is GUARD_WAIT if there is none.
     */
    struct guard_unit next;
};

/* Whether this unit must be dropped on a connection that accepts no new requests. */
static bool is_ignored(const struct guard *guard, const uint8_t *frame,
                       const struct guard_unit *unit)
{
    return unit->stream > guard->last_stream ||
           (unit->stream != 0 && frame[3] == H2O_HTTP2_FRAME_TYPE_CONTINUATION);
}

/* Finds the frames at the start of the input that the library can safely parse together, and the
 * unit that follows them. `known` is the id of the last stream that began before this read. */
static struct harmless find_harmless(const h2o_socket_t *socket, size_t preface_bytes,
                                     uint32_t known)
{
    uint32_t begun = ((const h2o_http2_conn_t *)socket->data)->pull_stream_ids.max_open;
    const struct guard *guard = guard_of(socket);
    const h2o_buffer_t *input = socket->input;
    struct harmless found = {.bytes = preface_bytes, .next.kind = GUARD_WAIT};
    /* The frames so far may end streams. settle_windows() must then run again before a frame opens
     * a window. */
    bool closes = false;

    for (unsigned i = 0; found.bytes < input->size; i++) {
        uint8_t *frame = (uint8_t *)input->bytes + found.bytes;
        struct guard_unit unit = guard_look(frame, input->size - found.bytes);
        if (unit.kind == GUARD_WAIT) {
            found.bytes = input->size;
            break;
        }
        if (guard->takes_no_more && is_ignored(guard, frame, &unit)) {
            unit.kind = GUARD_DROP;
        } else if (unit.has_fields && unit.stream > begun) {
            begun = unit.stream;
        } else if (unit.has_fields && unit.kind == GUARD_PASS && unit.stream % 2 == 1) {
            unit.kind = GUARD_LATE;
        }
        if (unit.kind != GUARD_PASS || (unit.opens && closes) || i == FRAMES_AT_ONCE) {
            found.next = unit;
            break;
        }
        found.bytes += unit.bytes;
        found.opens |= unit.opens;
        found.cancels += unit.cancels && (unit.stream > known || unit.stream == 0);
        closes |= unit.closes;
    }
    return found;
}

/* Lets the library parse `frames`, and hides the rest of the input from it meanwhile. Returns false
 * if the connection is closed or closing.
 *
 * One byte of the rest stays visible, because the library would free an empty buffer. It does not
 * parse that byte, which is less than a frame header.
 */
static bool input_parse(h2o_socket_t *socket, const struct harmless *frames)
{
    h2o_http2_conn_t *http2 = socket->data;
    const h2o_context_t *context = http2->super.ctx;
    size_t rest = socket->input->size - frames->bytes, hidden = rest > 0 ? rest - 1 : 0;
    uint64_t refused = streams_refused(context), cancelled;
    uint64_t began_ms = frames->cancels > 0 ? clock_now_ms() : 0;
    struct parsing this = {.socket = socket}, *outer = parsing;

    if (frames->opens) {
        settle_windows(http2);
    }
    socket->input->size -= hidden;
    parsing = &this;
    atomic_load_explicit(&library_on_read, memory_order_relaxed)(socket, NULL);
    parsing = outer;
    if (this.closed) {
        return false;
    }
    if (hidden > 0) {
        socket->input->size += hidden;
    }
    cancelled = frames->cancels + streams_refused(context) - refused;
    if (cancelled > 0 && is_open(socket)) {
        cancelled_count(http2, cancelled, began_ms != 0 ? began_ms : clock_now_ms());
    }
    if (!is_open(socket)) {
        return false;
    }
    struct loop_connection *connection = socket->on_close.data;
    hpack_encoder_resize(&http_of(connection)->answer_fields,
                         http2->peer_settings.header_table_size);
    return true;
}

const h2o_socket_t *guard_parsing(void)
{
    assert(parsing != NULL && !parsing->closed);
    return parsing->socket;
}

/* ---- Dropping or rewriting frames that libh2o must not get unchanged ---- */

/* Discards `bytes` at the start of the input. For a DATA frame, sends a WINDOW_UPDATE, because the
 * client has counted the payload against the connection's flow-control window. */
static void frames_drop(h2o_socket_t *socket, size_t bytes)
{
    h2o_http2_conn_t *http2 = socket->data;

    if (socket->input->bytes[3] == H2O_HTTP2_FRAME_TYPE_DATA && bytes > GUARD_FRAME_HEAD_BYTES) {
        h2o_http2_encode_window_update_frame(&http2->_write.buf, 0,
                                             (int32_t)(bytes - GUARD_FRAME_HEAD_BYTES));
        h2o_http2_conn_request_write(http2);
    }
    h2o_buffer_consume(&socket->input, bytes);
}

/* Updates HPACK's table from the header block at the start of the input, without starting a
 * request. Later requests may refer to the block's headers. The block's frames are overwritten. */
static void skip_header_block(h2o_socket_t *socket, size_t bytes)
{
    uint8_t *block = (uint8_t *)socket->input->bytes;

    guard_headers_pass_over(socket->data, block + GUARD_FRAME_HEAD_BYTES,
                            guard_gather(block, bytes));
}

/* Handles a header block for a stream that has already begun. Trailers go to the library. Any other
 * block, such as one after a reset, only resets its stream, whereas the library would close the
 * whole connection. Returns false if the connection is closed or closing. */
static bool handle_late_headers(h2o_socket_t *socket, const struct guard_unit *unit)
{
    h2o_http2_conn_t *http2 = socket->data;
    const h2o_http2_stream_t *stream = h2o_http2_conn_get_stream(http2, unit->stream);

    if (stream != NULL && stream->state == H2O_HTTP2_STREAM_STATE_RECV_BODY &&
        (socket->input->bytes[4] & H2O_HTTP2_FRAME_FLAG_END_STREAM) != 0) {
        return input_parse(socket, &(struct harmless){.bytes = unit->bytes});
    }
    skip_header_block(socket, unit->bytes);
    h2o_buffer_consume(&socket->input, unit->bytes);
    guard_streams_reset(http2, unit->stream,
                        stream != NULL ? H2O_HTTP2_ERROR_PROTOCOL : H2O_HTTP2_ERROR_STREAM_CLOSED);
    cancelled_count(http2, 1, clock_now_ms());
    return is_open(socket);
}

/* Handles the unit at the start of the input according to its kind. Returns whether the guard
 * should continue with the remaining input. */
static bool unit_take(h2o_socket_t *socket, const struct guard_unit *unit)
{
    uint8_t *bytes = (uint8_t *)socket->input->bytes;

    switch (unit->kind) {
    case GUARD_PASS:
        return true;
    case GUARD_DROP:
        frames_drop(socket, unit->bytes);
        return true;
    case GUARD_JOIN:
        h2o_buffer_consume(&socket->input, guard_join(bytes, unit->bytes));
        return true;
    case GUARD_EXCESS:
        skip_header_block(socket, unit->bytes);
        h2o_buffer_consume(&socket->input, guard_stand_in(bytes, unit->bytes));
        return true;
    case GUARD_ENDLESS:
        guard_streams_drain(socket->data, unit->refusal);
        if (h2o_http2_conn_get_stream(socket->data, unit->stream) != NULL) {
            guard_streams_reset(socket->data, unit->stream, H2O_HTTP2_ERROR_ENHANCE_YOUR_CALM);
        }
        frames_drop(socket, unit->bytes);
        return true;
    case GUARD_LATE:
        return handle_late_headers(socket, unit);
    case GUARD_REFUSE:
        guard_streams_abort(socket->data, H2O_HTTP2_ERROR_PROTOCOL, unit->refusal);
        return is_open(socket);
    case GUARD_WAIT:
    case GUARD_HIDE:
        break;
    }
    return false;
}

static void on_read(h2o_socket_t *socket, const char *error)
{
    struct guard *guard = guard_of(socket);
    size_t preface_bytes = guard->past_preface ? 0 : PREFACE_BYTES;

    if (error != NULL) {
        atomic_load_explicit(&library_on_read, memory_order_relaxed)(socket, error);
        return;
    }
    if (!is_open(socket) || socket->input->size < preface_bytes) {
        return;
    }
    guard->past_preface = true;
    if (preface_bytes > 0 && guard_body_greet(socket->data)) {
        h2o_buffer_consume(&socket->input, preface_bytes);
        preface_bytes = 0;
    }
    const uint32_t known = ((const h2o_http2_conn_t *)socket->data)->pull_stream_ids.max_open;
    for (;; preface_bytes = 0) {
        const struct harmless frames = find_harmless(socket, preface_bytes, known);
        if ((frames.bytes > 0 && !input_parse(socket, &frames)) ||
            !unit_take(socket, &frames.next)) {
            return;
        }
    }
}

/* ---- Overrides of libh2o's functions ---- */

/* Export the functions below, so that they override libh2o's. Otherwise libh2o would silently use
 * its own. */
#pragma GCC visibility push(default)

void h2o_socket_read_start(h2o_socket_t *sock, h2o_socket_cb cb)
{
    if (accepting) {
        atomic_store(&library_on_read, cb);
    }
    if (cb == atomic_load_explicit(&library_on_read, memory_order_relaxed)) {
        cb = on_read;
    }
    struct loop_connection *connection = sock->on_close.data;
    const bool is_served = connection != NULL && connection->handshake == NULL;
    if (is_served) {
        cb = intake_reader(connection, cb);
    }
    library.socket_read_start(sock, cb);
}

void h2o_socket_close(h2o_socket_t *socket)
{
    if (parsing != NULL && parsing->socket == socket) {
        parsing->closed = true;
    }
    struct tls_socket *tls = tls_socket_of(socket);
    if (tls != NULL) {
        tls_socket_free(tls);
    }
    struct loop_connection *connection = socket->on_close.data;
    if (connection != NULL && !connection->cut && atomic_load(&connection->loop->stopping)) {
        linger_prepare(connection);
    }
    library.socket_close(socket);
}

/* Accepts an HTTP/2 connection. The library would at once parse the input that came with the
 * preface, bypassing the guard. So that input is hidden during the library's call, and then passed
 * to on_read(). */
void h2o_http2_accept(h2o_accept_ctx_t *ctx, h2o_socket_t *sock, struct timeval connected_at)
{
    size_t came = sock->input->size;

    if (came > 0) {
        sock->input->size = 0;
    }
    accepting = true;
    library.http2_accept(ctx, sock, connected_at);
    accepting = false;
    if (came > 0) {
        sock->input->size = came;
        on_read(sock, NULL);
    }
}

/* Refuses the upgrade from HTTP/1.1 to HTTP/2: the request is answered by HTTP/1.1, as the standard
 * allows. In an upgrade, the library would add the HTTP/2 connection to its list before the
 * connection has a socket, and then crash. */
int h2o_http2_handle_upgrade(h2o_req_t *, struct timeval)
{
    return -1;
}

#pragma GCC visibility pop

/* Looks up the library's originals of the overridden functions. Runs before main(), so that no
 * thread ever finds the pointers unset. */
__attribute__((constructor)) static void find_library(void)
{
    /* Keep all buffers in memory, because this server bounds them itself. By default, the library
     * would move buffers of 32 MiB or more to files in /tmp, and refuse bodies if that fails. */
    h2o_socket_buffer_mmap_settings.threshold = SIZE_MAX;
    *(void **)&library.http2_accept = dlsym(RTLD_NEXT, "h2o_http2_accept");
    *(void **)&library.socket_read_start = dlsym(RTLD_NEXT, "h2o_socket_read_start");
    *(void **)&library.socket_close = dlsym(RTLD_NEXT, "h2o_socket_close");
}

bool guard_is_linked(void)
{
    return guard_body_is_linked() && guard_clock_is_linked() && guard_headers_is_linked() &&
           guard_http1_is_linked() && hpack_encoder_is_linked() && library.http2_accept != NULL &&
           library.socket_read_start != NULL && library.socket_close != NULL &&
           dlsym(RTLD_DEFAULT, "h2o_http2_accept") == (void *)h2o_http2_accept &&
           dlsym(RTLD_DEFAULT, "h2o_socket_read_start") == (void *)h2o_socket_read_start &&
           dlsym(RTLD_DEFAULT, "h2o_socket_close") == (void *)h2o_socket_close &&
           dlsym(RTLD_DEFAULT, "h2o_http2_handle_upgrade") == (void *)h2o_http2_handle_upgrade;
}
