/* The life of one gRPC call. Implements stream.h for the HTTP/2 side, and call.h for the endpoints.
 *
 * - When the request headers are complete, they and the caller's rights are checked.
 * - Request messages are reassembled, decompressed, and delivered to the endpoint. Flow control
 *   holds a large message back until the memory budget has room for it.
 * - The endpoint's messages are buffered until libnghttp2 takes them. One large blob at a time, the
 *   inset, is sent from its own memory instead of being copied into that buffer.
 * - A closed stream is kept as a spare for a later call.
 *
 * A failure in any step ends the call with a gRPC status.
 */
#include "front/grpc/stream.h"

#include "base/clock.h"
#include "front/grpc/header_values.h"
#include "front/grpc/inflate.h"
#include "front/grpc/unfit.h"
#include "front/loop/buffers.h"
#include "front/loop/waiting_client.h"
#include "runtime/metrics.h"
#include "security/token.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The size of an endpoint's private state is rounded up to a multiple of this, so that a spare
 * stream can be reused for other methods. A closed stream whose rounded size reaches
 * SESSION_SPARE_CLASSES * SPARE_STEP_BYTES is freed instead of reused. */
#define SPARE_STEP_BYTES 512
#define SPARES_BYTES_MAX (3u << 20)
/* A spare stream keeps its buffers only if they are at most this large. */
#define SPARE_TEXT_BYTES_MAX 4096
/* The approximate memory that libnghttp2 uses for one stream. */
#define HTTP2_STREAM_BYTES 512
#define REASON_BYTES_MAX   4096
/* grpc_has_room() returns false once a stream, or its whole session, has this many unsent bytes. */
#define STREAM_UNSENT_BYTES_MAX  (256u << 10)
#define SESSION_UNSENT_BYTES_MAX (4u << 20)
/* A request message above this size needs a reservation in the memory budget before the client
 * may send the rest. A unary call's flow-control window then grows to WIDE_WINDOW_BYTES. */
#define MESSAGE_FREE_BYTES (NGHTTP2_INITIAL_WINDOW_SIZE - ENVELOPE_HEAD_BYTES)
#define WIDE_WINDOW_BYTES  (1 << 20)
/* A blob below this size is copied into the output buffer. */
#define INSET_BYTES_MIN 1024
/* Limit on the bytes that are decompressed from one read of a connection. Compressed data can
 * expand a thousandfold. */
#define INFLATED_BYTES_MAX (64u << 20)

/* ---- Allocating and reusing streams, and counting their memory ---- */

static size_t stream_bytes(const struct grpc_stream *stream)
{
    return sizeof(*stream) + stream->spare_class * SPARE_STEP_BYTES + stream->in.text.capacity +
           stream->out.capacity;
}

static struct grpc_stream *stream_allocate(struct grpc_front *front, size_t own_bytes)
{
    const unsigned class = (unsigned)((own_bytes + SPARE_STEP_BYTES - 1) / SPARE_STEP_BYTES);
    struct grpc_stream *stream = class < SESSION_SPARE_CLASSES ? front->spares[class] : NULL;

    if (stream != NULL) {
        struct text in = stream->in.text, out = stream->out;
        front->spares[class] = stream->next_spare;
        front->spares_bytes -= stream_bytes(stream);
        memset(stream, 0, offsetof(struct grpc_stream, own) + own_bytes);
        stream->in.text = in;
        stream->out = out;
    } else {
        stream = calloc(1, offsetof(struct grpc_stream, own) + (size_t) class * SPARE_STEP_BYTES);
    }
    if (stream != NULL) {
        stream->spare_class = class;
    }
    return stream;
}

static void text_empty(struct text *text)
{
    if (text->capacity > SPARE_TEXT_BYTES_MAX) {
        free(text->bytes);
        *text = (struct text){0};
    }
    text->n = 0;
    text->failed = false;
}

static void stream_free(struct grpc_stream *stream)
{
    free(stream->in.text.bytes);
    free(stream->out.bytes);
    free(stream);
}

static void inset_drop(struct grpc_stream *stream)
{
    if (stream->inset.blob != NULL) {
        stream->session->connection->pinned_bytes -= stream->inset.blob->bytes;
        blob_release(stream->inset.blob);
        memset(&stream->inset, 0, sizeof(stream->inset));
    }
}

static void stream_release(struct grpc_stream *stream)
{
    struct grpc_front *front = stream->session->front;
    const unsigned class = stream->spare_class;

    inset_drop(stream);
    reservation_leave(&stream->in_reservation);
    free(stream->reason.bytes);
    if (class >= SESSION_SPARE_CLASSES || front->spares_bytes >= SPARES_BYTES_MAX) {
        stream_free(stream);
        return;
    }
    text_empty(&stream->in.text);
    text_empty(&stream->out);
    stream->next_spare = front->spares[class];
    front->spares[class] = stream;
    front->spares_bytes += stream_bytes(stream);
}

void grpc_stream_spares_free(struct grpc_front *front)
{
    for (size_t i = 0; i < SESSION_SPARE_CLASSES; i++) {
        while (front->spares[i] != NULL) {
            struct grpc_stream *stream = front->spares[i];
            front->spares[i] = stream->next_spare;
            stream_free(stream);
        }
    }
}

void grpc_stream_count(struct grpc_stream *stream)
{
    struct grpc_session *session = stream->session;
    const size_t held = stream_bytes(stream) + HTTP2_STREAM_BYTES;
    /* While any output is unsent, count the sent part of the output buffer too, because it still
     * occupies memory. */
    const size_t unsent = grpc_stream_unsent(stream) > 0 ? stream->message_at : 0;
    const bool receiving = !stream->ended && !stream->input_ended &&
                           (envelope_is_partial(&stream->in) ||
                            (stream->call.method != NULL && stream->call.method->unary));

    session->held_bytes += held - stream->counted_held;
    session->unsent_bytes += unsent - stream->counted_unsent;
    session->n_receiving += (size_t)receiving - (size_t)stream->receiving;
    stream->counted_held = held;
    stream->counted_unsent = unsent;
    stream->receiving = receiving;
}

/* ---- Functions with which the handler of a method responds and ends the call ---- */

/* Queues the stream, so that its session submits the new output or the status to libnghttp2. */
static void stream_ready(struct grpc_stream *stream)
{
    if (h2o_linklist_is_linked(&stream->noted)) {
        h2o_linklist_unlink(&stream->noted);
    }
    h2o_linklist_insert(&stream->session->ready, &stream->noted);
    grpc_session_wake(stream->session);
}

size_t grpc_stream_unsent(const struct grpc_stream *stream)
{
    return stream->message_at - stream->taken + stream->inset.unsent;
}

/* Removes the sent bytes from the start of the output buffer, once they are more than half of it.
 */
static void taken_drop(struct grpc_stream *stream)
{
    struct text *out = &stream->out;

    if (stream->taken > out->n / 2) {
        out->n -= stream->taken;
        memmove(out->bytes, out->bytes + stream->taken, out->n);
        stream->inset.at -= stream->inset.blob != NULL ? stream->taken : 0;
        stream->taken = 0;
    }
}

void grpc_stream_put(struct grpc_stream *stream, const char *bytes, size_t n)
{
    taken_drop(stream);
    text_add(&stream->out, bytes, n);
    stream->message_at = stream->out.n;
    if (stream->out.failed) {
        grpc_end(&stream->call, GRPC_RESOURCE_EXHAUSTED, "out of memory");
    }
    buffers_count(stream->call.loop, n);
    grpc_stream_count(stream);
    stream_ready(stream);
}

struct text *grpc_message_begin(struct grpc_call *call)
{
    struct grpc_stream *stream = grpc_stream_of(call);
    struct text *out = &stream->out;

    if (stream->ended) {
        text_empty(&stream->session->front->dropped);
        return &stream->session->front->dropped;
    }
    taken_drop(stream);
    stream->message_at = out->n;
    if (text_room(out, ENVELOPE_HEAD_BYTES) != NULL) {
        out->n += ENVELOPE_HEAD_BYTES;
    }
    return out;
}

void grpc_message_add_blob(struct grpc_call *call, struct blob *blob)
{
    struct grpc_stream *stream = grpc_stream_of(call);

    if (stream->ended) {
        return;
    }
    if (blob->bytes < INSET_BYTES_MIN || stream->inset.blob != NULL) {
        for (size_t i = 0; i < blob->n_parts; i++) {
            text_add(&stream->out, blob->parts[i].bytes, blob->parts[i].n);
        }
    } else {
        stream->inset.blob = blob_retain(blob);
        stream->inset.at = stream->out.n;
        stream->session->connection->pinned_bytes += blob->bytes;
    }
}

void grpc_message_end(struct grpc_call *call)
{
    struct grpc_stream *stream = grpc_stream_of(call);
    struct text *out = &stream->out;

    if (stream->ended) {
        return;
    }
    const bool has_inset = stream->inset.blob != NULL && stream->inset.at > stream->message_at;
    const size_t inset_bytes = has_inset ? stream->inset.blob->bytes : 0;
    const size_t length = out->n - stream->message_at - ENVELOPE_HEAD_BYTES + inset_bytes;
    if (out->failed || length > UINT32_MAX) {
        if (has_inset) {
            inset_drop(stream);
        }
        out->n = stream->message_at;
        out->failed = false;
        grpc_end(call, GRPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    envelope_head_write(out->bytes + stream->message_at, length);
    stream->inset.unsent += inset_bytes;
    if (!call->method->unary) {
        buffers_count(call->loop, out->n - stream->message_at);
    }
    stream->message_at = out->n;
    grpc_stream_count(stream);
    stream_ready(stream);
}

/* Queues the stream for the callback `sent`, if its endpoint waits for room and all its output is
 * sent. If output is left, grpc_stream_take() calls this function again later. */
static void queue_if_drained(struct grpc_stream *stream)
{
    if (stream->wants_room && !stream->ended && grpc_stream_unsent(stream) == 0 &&
        !h2o_linklist_is_linked(&stream->noted)) {
        h2o_linklist_insert(&stream->session->emptied, &stream->noted);
    }
}

bool grpc_has_room(struct grpc_call *call)
{
    struct grpc_stream *stream = grpc_stream_of(call);

    if (!stream->ended && grpc_stream_unsent(stream) < STREAM_UNSENT_BYTES_MAX &&
        stream->session->unsent_bytes < SESSION_UNSENT_BYTES_MAX &&
        buffers_stream_admit(call->loop)) {
        return true;
    }
    stream->wants_room = true;
    queue_if_drained(stream);
    return false;
}

/* Records the result and the latency of a call in the metrics. UNAVAILABLE, DEADLINE_EXCEEDED and
 * RESOURCE_EXHAUSTED count as "failed", and all other errors as "refused". */
static void result_count(const struct grpc_stream *stream)
{
    const int code = stream->code;
    const bool failed = code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED ||
                        code == GRPC_RESOURCE_EXHAUSTED;

    metrics_add(code == GRPC_OK ? METRIC_GRPC_OK
                : failed        ? METRIC_GRPC_FAILED
                                : METRIC_GRPC_REFUSED,
                1);
    if (stream->began_us != 0) {
        metrics_observe(METRIC_GRPC_LATENCY, clock_now_us() - stream->began_us);
    }
}

const struct loop_connection *grpc_connection(struct grpc_call *call)
{
    return grpc_stream_of(call)->session->connection;
}

void grpc_end(struct grpc_call *call, int code, const char *text)
{
    struct grpc_stream *stream = grpc_stream_of(call);

    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): `call` is part of a stream */
    if (stream->ended) {
        return;
    }
    stream->ended = true;
    stream->code = code;
    if (!stream->is_http) {
        result_count(stream);
    }
    if (text != NULL) {
        header_values_message_add(&stream->reason, text);
        stream->reason.n =
            stream->reason.n < REASON_BYTES_MAX ? stream->reason.n : REASON_BYTES_MAX;
    }
    deadline_remove(&stream->session->front->deadlines, &stream->deadline);
    grpc_stream_count(stream);
    stream_ready(stream);
}

void grpc_reject(struct grpc_call *call)
{
    /* The Go client repeats a write or a login only after this code with this exact text. */
    grpc_end(call, GRPC_UNAVAILABLE, "there is no connection available");
    if (unfit_is(call->loop)) {
        grpc_stream_of(call)->session->leave = true;
    }
}

/* ---- Checking the request's headers, and receiving its messages ---- */

__attribute__((format(printf, 3, 4))) static void end_with(struct grpc_stream *stream, int code,
                                                           const char *format, ...)
{
    char text[256];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    grpc_end(&stream->call, code, text);
}

static bool is_surplus(const struct grpc_session *session)
{
    const struct front_server *server = session->front->loop->server;

    return session->connection->surplus &&
           atomic_load_explicit(&server->connections, memory_order_relaxed) >
               server->options.connections_max;
}

/* Returns whether a call may begin whose client requires that this node knows a Raft leader.
 *
 * When the leader dies, this node forgets it at once. At the same moment, the dead leader's clients
 * reconnect to this node. They would give up their watches after the error "no leader". So, as in
 * etcd, calls are still accepted for one election timeout, and wait for the new leader.
 */
static bool has_leader(struct loop *loop)
{
    const uint64_t election_timeout_ms = loop->server->options.leaderless_ms_max / 3;

    loop_view_renew(loop);
    return (loop->view.leader_len > 0 || loop_state_age_ms(loop) < election_timeout_ms) &&
           !waiting_is_cut_off(loop, clock_now_ms());
}

/* Ends the call if its headers are invalid, or if the server cannot take it now. The messages for
 * protocol errors follow those of gRPC for Go. */
static void head_check(struct grpc_stream *stream)
{
    const struct session_request_head *head = &stream->session->head;
    const char *method = strrchr(head->path, '/');

    if (!head->is_post) {
        stream->http_status = 405;
        end_with(stream, GRPC_INTERNAL, "the method of a call must be POST");
    } else if (!head->is_grpc) {
        stream->http_status = 415;
        end_with(stream, GRPC_INVALID_ARGUMENT, "invalid gRPC request content-type");
    } else if (head->is_ambiguous) {
        end_with(stream, GRPC_INVALID_ARGUMENT,
                 ":path, token or authorization is given twice, with different values");
    } else if (head->timeout_is_wrong) {
        stream->http_status = 400;
        end_with(stream, GRPC_INTERNAL, "malformed grpc-timeout");
    } else if (head->encoding[0] != '\0') {
        stream->lists_encodings = true;
        end_with(stream, GRPC_UNIMPLEMENTED,
                 "grpc: Decompressor is not installed for grpc-encoding \"%s\"", head->encoding);
    } else if (head->method == NULL && (method == NULL || method == head->path)) {
        end_with(stream, GRPC_UNIMPLEMENTED, "malformed method name: \"%s\"", head->path);
    } else if (head->method == NULL) {
        end_with(stream, GRPC_UNIMPLEMENTED, "unknown method %s for service %.*s", method + 1,
                 (int)(method - head->path - 1), head->path + 1);
    } else if (is_surplus(stream->session)) {
        end_with(stream, GRPC_UNAVAILABLE, "too many connections are open (connections_max)");
    } else if (stream->session->front->stopping && !head->method->unary) {
        end_with(stream, GRPC_UNAVAILABLE, "the server is shutting down");
    } else if (unfit_is(stream->call.loop)) {
        grpc_reject(&stream->call);
    } else if (head->needs_leader && !has_leader(stream->call.loop)) {
        end_with(stream, GRPC_UNAVAILABLE, GRPC_NO_LEADER);
    }
}

static void caller_admit(struct grpc_stream *stream)
{
    const struct grpc_api *api = stream->call.loop->server->options.grpc_api;
    const uint64_t version = loop_grants(stream->call.loop)->version + 1;

    if (!stream->ended && stream->admitted_version != version && api->admit != NULL) {
        stream->admitted_version = version;
        api->admit(&stream->call);
    }
}

struct grpc_stream *grpc_stream_open(struct grpc_session *session, int32_t id)
{
    const struct session_request_head *head = &session->head;
    struct grpc_stream *stream =
        stream_allocate(session->front, head->method != NULL ? head->method->own_bytes : 0);

    if (stream == NULL) {
        return NULL;
    }
    stream->session = session;
    stream->id = id;
    stream->http_status = 200;
    stream->call.method = head->method;
    stream->call.loop = session->front->loop;
    stream->call.own = stream->own;
    stream->call.login.until_ms = UINT64_MAX;
    h2o_linklist_insert(&session->streams, &stream->all);
    session->n_streams++;
    return stream;
}

void grpc_stream_identify(struct grpc_stream *stream, enum grpc_credential credential,
                          h2o_iovec_t token)
{
    struct grpc_call *call = &stream->call;

    if (credential <= stream->credential || token.len == 0 || call->method == NULL) {
        return;
    }
    stream->credential = credential;
    caller_identify(stream->session->connection, token, &call->caller);
    if (!call->method->unary) {
        call->login = token_read(loop_grants(call->loop), token.base, token.len,
                                 &(struct grants_identity){0});
    }
}

void grpc_stream_begin(struct grpc_stream *stream)
{
    struct grpc_session *session = stream->session;
    const struct session_request_head *head = &session->head;

    if (stream->credential == STREAM_CREDENTIAL_NONE) {
        caller_identify(session->connection, (h2o_iovec_t){0}, &stream->call.caller);
    }
    stream->begun = true;
    stream->call.needs_leader = head->needs_leader;
    stream->call.message_bytes_max = session->front->message_bytes_max;
    stream->compresses = head->compresses;
    head_check(stream);
    caller_admit(stream);
    if (!stream->ended && head->has_timeout) {
        deadline_add(&session->front->deadlines, &stream->deadline,
                     clock_now_ms() + head->timeout_ms);
    }
    grpc_stream_count(stream);
}

void grpc_stream_close(struct grpc_stream *stream)
{
    struct grpc_session *session = stream->session;

    if (!stream->ended && !stream->is_http) {
        metrics_add(METRIC_GRPC_CANCELLED, 1);
    }
    stream->ended = true;
    deadline_remove(&session->front->deadlines, &stream->deadline);
    if (stream->call.method != NULL && stream->call.method->closed != NULL) {
        stream->call.method->closed(&stream->call);
    }
    if (h2o_linklist_is_linked(&stream->noted)) {
        h2o_linklist_unlink(&stream->noted);
    }
    h2o_linklist_unlink(&stream->all);
    session->n_streams--;
    session->n_receiving -= (size_t)stream->receiving;
    session->held_bytes -= stream->counted_held;
    session->unsent_bytes -= stream->counted_unsent;
    stream_release(stream);
}

static void message_inflate(struct grpc_stream *stream)
{
    struct grpc_session *session = stream->session;
    struct text *text = &stream->in.text;
    const size_t most = stream->call.message_bytes_max;
    enum inflate_result result = INFLATE_NO_MEMORY;

    if (session->inflated_bytes < INFLATED_BYTES_MAX) {
        result = inflate_text(text, most);
    }
    session->inflated_bytes += text->n;
    if (result == INFLATE_TOO_LARGE) {
        end_with(stream, GRPC_RESOURCE_EXHAUSTED,
                 "grpc: received message after decompression larger than max %zu", most);
    } else if (result == INFLATE_DAMAGED) {
        end_with(stream, GRPC_INTERNAL, "grpc: failed to decompress the received message");
    } else if (result == INFLATE_NO_MEMORY ||
               (text->n >= BUFFERS_LARGE_BYTES && !buffers_admit(stream->call.loop, text->n))) {
        end_with(stream, GRPC_RESOURCE_EXHAUSTED, "too many compressed messages came at once");
    }
    if (stream->ended) {
        text_empty(text);
    }
    grpc_stream_count(stream);
}

static void message_deliver(struct grpc_stream *stream)
{
    const struct text *text = &stream->in.text;

    if (envelope_is_compressed(&stream->in) && !stream->compresses) {
        end_with(stream, GRPC_INTERNAL,
                 "grpc: compressed flag set with identity or empty encoding");
    } else if (envelope_is_compressed(&stream->in) && text->n > 0) {
        message_inflate(stream);
    }
    if (!stream->ended) {
        stream->call.method->message(&stream->call, text->bytes != NULL ? text->bytes : "",
                                     text->n);
    }
}

/* Acts on the result of envelope_take(): delivers a complete message of a streaming call, or ends
 * the call on an error. Returns whether the next message may begin. */
static bool message_handle(struct grpc_stream *stream, enum envelope_event event)
{
    const struct grpc_method *method = stream->call.method;
    const size_t most = stream->call.message_bytes_max;

    switch (event) {
    case ENVELOPE_MORE:
        return false;
    case ENVELOPE_COMPLETE:
        if (method->unary) {
            return false;
        }
        message_deliver(stream);
        text_empty(&stream->in.text);
        envelope_next(&stream->in);
        reservation_leave(&stream->in_reservation);
        return true;
    case ENVELOPE_TOO_LARGE:
        end_with(stream, GRPC_RESOURCE_EXHAUSTED,
                 "grpc: received message larger than max (%zu vs. %zu)", stream->in.length, most);
        return false;
    case ENVELOPE_NO_MEMORY:
        end_with(stream, GRPC_RESOURCE_EXHAUSTED, "out of memory");
        return false;
    }
    return false;
}

void grpc_stream_window_open(struct grpc_stream *stream)
{
    nghttp2_session_consume_stream(stream->session->http2, stream->id, stream->withheld);
    stream->withheld = 0;
}

/* Continues a large request message after its wait for room in the memory budget. Lets the client
 * send the rest if the reservation was granted, and otherwise ends the call. */
static void message_wait_ended(struct reservation *reservation, bool is_granted)
{
    struct grpc_stream *stream = container_of(reservation, struct grpc_stream, in_reservation);

    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): `reservation` is part of a stream */
    if (stream->ended || envelope_is_complete(&stream->in)) {
        return;
    }
    if (!is_granted) {
        end_with(stream, GRPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests");
        return;
    }
    (void)text_room(&stream->in.text, stream->in.length - stream->in.text.n);
    if (stream->call.method->unary) {
        nghttp2_session_set_local_window_size(stream->session->http2, NGHTTP2_FLAG_NONE, stream->id,
                                              WIDE_WINDOW_BYTES);
    }
    grpc_stream_window_open(stream);
    grpc_session_wake(stream->session);
}

/* Reopens the flow-control windows after `came` bytes were received. The stream's window stays
 * closed while a large message waits for room in the memory budget. The connection's window always
 * opens, so that other streams continue. */
static void window_update(struct grpc_stream *stream, size_t came)
{
    struct reservation *reservation = &stream->in_reservation;

    nghttp2_session_consume_connection(stream->session->http2, came);
    stream->withheld += came;
    if (stream->ended || reservation_waits(reservation) || envelope_is_complete(&stream->in)) {
        return;
    }
    if (stream->in.length > MESSAGE_FREE_BYTES && !reservation->is_granted) {
        reservation->sender = stream->session->connection;
        if (reservation_ask(reservation, stream->call.loop, stream->in.length,
                            message_wait_ended)) {
            message_wait_ended(reservation, true);
        }
    } else {
        grpc_stream_window_open(stream);
    }
}

void grpc_stream_receive(struct grpc_stream *stream, const uint8_t *bytes, size_t n)
{
    const size_t most = stream->call.message_bytes_max, came = n;

    while (!stream->ended && n > 0) {
        if (stream->call.method->unary && envelope_is_complete(&stream->in)) {
            end_with(stream, GRPC_INTERNAL, "the call has more than one message");
            break;
        }
        if (!message_handle(stream, envelope_take(&stream->in, &bytes, &n, most)) && n == 0) {
            break;
        }
    }
    window_update(stream, came);
    grpc_stream_count(stream);
}

void grpc_stream_finish(struct grpc_stream *stream)
{
    const struct grpc_method *method = stream->call.method;

    stream->input_ended = true;
    if (stream->ended) {
        return;
    }
    grpc_stream_count(stream);
    if (envelope_is_partial(&stream->in) || (method->unary && !envelope_is_complete(&stream->in))) {
        end_with(stream, GRPC_INTERNAL, "the call ends without a complete message");
    } else if (method->unary) {
        stream->began_us = clock_now_us();
        caller_admit(stream);
        message_deliver(stream);
    } else if (method->finished != NULL) {
        method->finished(&stream->call);
    } else {
        grpc_end(&stream->call, GRPC_OK, NULL);
    }
}

void grpc_stream_time_over(struct deadline *deadline)
{
    struct grpc_stream *stream = container_of(deadline, struct grpc_stream, deadline);

    grpc_end(&stream->call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
}

/* ---- Passing the response to libnghttp2 ---- */

/* Copies up to `n` unsent bytes of the inset blob to `out`, and returns their number. */
static size_t inset_take(struct grpc_stream *stream, uint8_t *out, size_t n)
{
    const struct blob_part *part = &stream->inset.blob->parts[stream->inset.part];
    const size_t left = part->n - stream->inset.part_taken;

    n = n < left ? n : left;
    memcpy(out, part->bytes + stream->inset.part_taken, n);
    stream->inset.part += n == left;
    stream->inset.part_taken = n == left ? 0 : stream->inset.part_taken + n;
    stream->inset.unsent -= n;
    if (stream->inset.unsent == 0) {
        inset_drop(stream);
    }
    return n;
}

/* Copies up to `n` unsent bytes of the output buffer to `out`, and returns their number. Stops at
 * the position of the inset blob. */
static size_t text_take(struct grpc_stream *stream, uint8_t *out, size_t n)
{
    const size_t end = stream->inset.unsent > 0 ? stream->inset.at : stream->message_at;

    n = n < end - stream->taken ? n : end - stream->taken;
    memcpy(out, stream->out.bytes + stream->taken, n);
    stream->taken += n;
    return n;
}

void grpc_stream_take(struct grpc_stream *stream, uint8_t *out, size_t n)
{
    assert(n <= grpc_stream_unsent(stream));
    for (size_t at = 0; at < n;) {
        if (stream->inset.unsent > 0 && stream->taken == stream->inset.at) {
            at += inset_take(stream, out + at, n - at);
        } else {
            at += text_take(stream, out + at, n - at);
        }
    }
    if (stream->taken == stream->out.n && stream->inset.blob == NULL) {
        text_empty(&stream->out);
        stream->taken = stream->message_at = 0;
    }
    grpc_stream_count(stream);
    queue_if_drained(stream);
}
