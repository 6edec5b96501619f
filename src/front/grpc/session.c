/* Reads, writes and closes one HTTP/2 connection of the gRPC server.
 *
 * Output is written directly to the socket, because libh2o would run a callback for each write. For
 * output, libh2o only reports when a full socket is writable again.
 */
#include "front/grpc/session.h"

#include "base/clock.h"
#include "front/grpc/frames.h"
#include "front/grpc/unfit.h"
#include "front/loop/tls_socket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/* The most writes of one session in one iteration of the loop, so that other sessions are not
 * starved. */
#define WRITES_MAX 16
/* The flow-control window of a connection: how much a client may send before it needs a window
 * update. */
#define CONNECTION_WINDOW_BYTES (16 << 20)
#define STREAMS_MAX             4096
/* The size limit of a request's headers that the server announces. libnghttp2 closes the whole
 * connection for a longer header, and has no option to change that. A client that knows the limit
 * fails only the one request. */
#define HEADER_LIST_BYTES_MAX (64 << 10)

void grpc_session_wake(struct grpc_session *session)
{
    if (!session->is_closing && !h2o_linklist_is_linked(&session->awake)) {
        h2o_linklist_insert(&session->front->awake, &session->awake);
    }
}

/* Closes the session with its streams and its connection. Must not be called from a callback of
 * libnghttp2 or of an endpoint. */
static void session_close(struct grpc_session *session)
{
    struct loop_connection *connection = session->connection;

    session->is_closing = true;
    nghttp2_session_del(session->http2);
    while (!h2o_linklist_is_empty(&session->streams)) {
        grpc_stream_close(container_of(session->streams.next, struct grpc_stream, all));
    }
    if (h2o_linklist_is_linked(&session->awake)) {
        h2o_linklist_unlink(&session->awake);
    }
    connection->grpc = NULL;
    h2o_socket_close(session->socket); /* Frees the connection */
    free(session->rest.bytes);
    free(session);
}

/* ---- Passing received bytes to libnghttp2 ---- */

static void input_take(struct grpc_session *session)
{
    h2o_buffer_t *input = session->socket->input;
    const ssize_t taken =
        nghttp2_session_mem_recv(session->http2, (const uint8_t *)input->bytes, input->size);

    session->heard = true;
    session->inflated_bytes = 0;
    if (taken < 0) {
        session_close(session);
        return;
    }
    h2o_buffer_consume(&session->socket->input, input->size);
    grpc_session_wake(session);
}

static void on_read(h2o_socket_t *socket, const char *error)
{
    struct grpc_session *session = socket->data;

    if (error == NULL) {
        input_take(session);
    } else if (session->front->stopping) {
        /* The server is stopping, and has shut down the socket's input. Pending output may still be
         * sent. */
        h2o_socket_read_stop(socket);
        session->input_ended = true;
        grpc_session_wake(session);
    } else {
        session_close(session);
    }
}

/* ---- Writing frames to the socket ---- */

static void on_writable(h2o_socket_t *socket, const char *)
{
    /* An error of libh2o is ignored, because the next write reports it too. */
    grpc_session_wake(socket->data);
}

/* Writes as much as the socket accepts without blocking. Returns the number of bytes written, or -1
 * if the connection is broken. */
static ssize_t bytes_send(const struct grpc_session *session, const void *bytes, size_t n)
{
    ssize_t sent;

    if (session->connection->tls != NULL) {
        return tls_socket_send(session->connection->tls, bytes, n);
    }
    do {
        sent = send(h2o_socket_get_fd(session->socket), bytes, n, MSG_DONTWAIT | MSG_NOSIGNAL);
    } while (sent < 0 && errno == EINTR);
    return sent < 0 && (errno == EAGAIN || errno == EWOULDBLOCK) ? 0 : sent;
}

static bool rest_send(struct grpc_session *session)
{
    const ssize_t sent = bytes_send(session, session->rest.bytes + session->rest_sent,
                                    session->rest.n - session->rest_sent);

    if (sent < 0) {
        return false;
    }
    session->rest_sent += (size_t)sent;
    if (session->rest_sent == session->rest.n) {
        free(session->rest.bytes);
        session->rest = (struct text){0};
        session->rest_sent = 0;
    }
    return true;
}

/* Collects the session's next frames in front->output, for one write. Returns false on a fatal
 * error. */
static bool output_gather(struct grpc_session *session)
{
    struct grpc_front *front = session->front;
    const uint8_t *bytes;
    ssize_t n;

    front->output.n = 0;
    front->output.full = false;
    while ((n = nghttp2_session_mem_send(session->http2, &bytes)) > 0) {
        if (front->output.n + (size_t)n > sizeof(front->output.bytes)) {
            return false;
        }
        memcpy(front->output.bytes + front->output.n, bytes, (size_t)n);
        front->output.n += (size_t)n;
        if (front->output.n >= SESSION_OUTPUT_BYTES) {
            front->output.full = true;
            break;
        }
    }
    return n >= 0;
}

/* Sends pending frames until none is left, the socket is full, or WRITES_MAX is reached. Returns
 * false if the connection must be closed. */
static bool output_send(struct grpc_session *session)
{
    const struct grpc_front *front = session->front;

    for (int i = 0; i < WRITES_MAX; i++) {
        if (session->rest.n == 0) {
            if (!output_gather(session)) {
                return false;
            }
            if (front->output.n == 0) {
                return true;
            }
            const ssize_t sent = bytes_send(session, front->output.bytes, front->output.n);
            if (sent < 0) {
                return false;
            }
            if ((size_t)sent < front->output.n) {
                text_add(&session->rest, (const char *)front->output.bytes + sent,
                         front->output.n - (size_t)sent);
            }
            if (session->rest.failed) {
                return false;
            }
            if (session->rest.n == 0 && !front->output.full) {
                return true;
            }
        } else if (!rest_send(session)) {
            return false;
        }
        if (session->rest.n > 0) {
            if (session->socket->_cb.write == NULL) {
                h2o_socket_notify_write(session->socket, on_writable);
            }
            return true;
        }
    }
    grpc_session_wake(session);
    return true;
}

/* ---- Work in each iteration of the loop ---- */

/* Submits the deferred work to libnghttp2: a keepalive PING, the two steps of a graceful shutdown,
 * and new output of the streams. */
static void submit_pending_work(struct grpc_session *session)
{
    nghttp2_session *http2 = session->http2;

    if (session->ask) {
        session->ask = false;
        nghttp2_submit_ping(http2, NGHTTP2_FLAG_NONE, NULL);
    }
    if (session->leave && session->stage == SESSION_OPEN) {
        /* Send a PING after the shutdown notice. Its acknowledgement proves that the client has
         * seen the notice, and knows that it should start no more calls. */
        session->stage = SESSION_LEAVES;
        nghttp2_submit_shutdown_notice(http2);
        nghttp2_submit_ping(http2, NGHTTP2_FLAG_NONE, NULL);
    }
    if (session->take_no_more && session->stage == SESSION_LEAVES) {
        session->stage = SESSION_TAKES_NO_MORE;
        nghttp2_submit_goaway(http2, NGHTTP2_FLAG_NONE,
                              nghttp2_session_get_last_proc_stream_id(http2), NGHTTP2_NO_ERROR,
                              NULL, 0);
    }
    while (!h2o_linklist_is_empty(&session->ready)) {
        struct grpc_stream *stream = container_of(session->ready.next, struct grpc_stream, noted);
        h2o_linklist_unlink(&stream->noted);
        frames_answer(stream);
    }
}

/* Tells the handlers of gRPC calls that had paused for lack of buffer space that they may send
 * again, by running their callback `sent`. */
static void notify_drained_streams(struct grpc_session *session)
{
    h2o_linklist_t emptied;

    h2o_linklist_init_anchor(&emptied);
    h2o_linklist_insert_list(&emptied, &session->emptied);
    while (!h2o_linklist_is_empty(&emptied)) {
        struct grpc_stream *stream = container_of(emptied.next, struct grpc_stream, noted);
        h2o_linklist_unlink(&stream->noted);
        stream->wants_room = false;
        stream->call.method->sent(&stream->call);
    }
}

void grpc_session_serve(struct grpc_session *session)
{
    if (session->silent_until_ms != 0 && session->n_streams == 0 && !session->front->stopping &&
        unfit_is(session->front->loop)) {
        return;
    }
    session->silent_until_ms = 0;
    submit_pending_work(session);
    if (!output_send(session)) {
        session_close(session);
        return;
    }
    if (session->rest.n > 0) {
        return;
    }
    notify_drained_streams(session);
    if (!h2o_linklist_is_linked(&session->awake) &&
        (session->input_ended || (!nghttp2_session_want_read(session->http2) &&
                                  !nghttp2_session_want_write(session->http2)))) {
        session_close(session);
    }
}

/* ---- Starting HTTP/2 on a new connection ---- */

void grpc_session_open(struct grpc_front *front, struct loop_connection *connection)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HEADER_LIST_BYTES_MAX},
    };
    struct grpc_session *session = calloc(1, sizeof(*session));

    if (session == NULL || nghttp2_session_server_new2(&session->http2, front->callbacks, session,
                                                       front->options) != 0) {
        free(session);
        h2o_socket_close(connection->socket);
        return;
    }
    session->front = front;
    session->connection = connection;
    session->socket = connection->socket;
    session->heard_ms = clock_now_ms();
    session->silent_until_ms = session->heard_ms + UNFIT_SILENCE_MS;
    h2o_linklist_init_anchor(&session->streams);
    h2o_linklist_init_anchor(&session->ready);
    h2o_linklist_init_anchor(&session->emptied);
    connection->grpc = session;
    session->socket->data = session;
    session->leave = front->stopping;
    h2o_socket_read_start(session->socket, on_read);
    if (nghttp2_submit_settings(session->http2, NGHTTP2_FLAG_NONE, settings,
                                sizeof(settings) / sizeof(settings[0])) != 0 ||
        nghttp2_session_set_local_window_size(session->http2, NGHTTP2_FLAG_NONE, 0,
                                              CONNECTION_WINDOW_BYTES) != 0) {
        session_close(session);
        return;
    }
    input_take(session);
}
