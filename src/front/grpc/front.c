/* The gRPC server of one event loop. Detects HTTP/2 on new connections, serves the sessions in each
 * iteration of the loop, closes idle connections, and shuts down gracefully. */
#include "front/grpc/front.h"

#include "base/clock.h"
#include "front/grpc/frames.h"
#include "front/grpc/unfit.h"
#include "front/loop/waiting_client.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/* The rate limit for stream resets. A client resets a stream for each call that it cancels.
 * libnghttp2 closes a connection that exceeds the limit. */
#define RESETS_BURST     10000
#define RESETS_PER_S_MAX 1000
/* The approximate memory that libnghttp2 uses for one session. */
#define SESSION_BYTES (24u << 10)

int grpc_open(struct loop *loop, grpc_adopt *adopt)
{
    const struct front_server_options *options = &loop->server->options;
    struct grpc_front *front = calloc(1, sizeof(*front));

    if (front == NULL) {
        return -1;
    }
    loop->grpc = front;
    front->loop = loop;
    front->adopt = adopt;
    front->callbacks = frames_callbacks_new();
    front->message_bytes_max = 2 * options->max_value_bytes > options->max_body_bytes
                                   ? 2 * options->max_value_bytes
                                   : options->max_body_bytes;
    h2o_linklist_init_anchor(&front->awake);
    deadlines_open(&front->deadlines, clock_now_ms());
    if (front->callbacks == NULL || nghttp2_option_new(&front->options) != 0) {
        return -1;
    }
    /* Turn off libnghttp2's validation of HTTP messages: etcd's clients send a whole URL as
     * :authority, which HTTP forbids. Instead, stream.c checks the headers that gRPC uses, and
     * relay.c checks the headers that it forwards. */
    nghttp2_option_set_no_http_messaging(front->options, 1);
    /* grpc_stream_receive() opens the flow-control windows itself. */
    nghttp2_option_set_no_auto_window_update(front->options, 1);
    nghttp2_option_set_no_closed_streams(front->options, 1);
    nghttp2_option_set_stream_reset_rate_limit(front->options, RESETS_BURST, RESETS_PER_S_MAX);
    return 0;
}

void grpc_close(struct loop *loop)
{
    struct grpc_front *front = loop->grpc;

    if (front == NULL) {
        return;
    }
    nghttp2_session_callbacks_del(front->callbacks);
    nghttp2_option_del(front->options);
    grpc_stream_spares_free(front);
    free(front->dropped.bytes);
    free(front);
    loop->grpc = NULL;
}

static void on_first_bytes(h2o_socket_t *socket, const char *error)
{
    struct loop_connection *connection = socket->on_close.data;
    const h2o_buffer_t *input = socket->input;
    const size_t n =
        input->size < NGHTTP2_CLIENT_MAGIC_LEN ? input->size : NGHTTP2_CLIENT_MAGIC_LEN;

    if (error != NULL) {
        h2o_socket_close(socket);
    } else if (memcmp(input->bytes, NGHTTP2_CLIENT_MAGIC, n) != 0) {
        h2o_socket_read_stop(socket);
        connection->unknown = false;
        h2o_accept(&connection->loop->accept, socket);
    } else if (n == NGHTTP2_CLIENT_MAGIC_LEN) {
        connection->unknown = false;
        grpc_session_open(connection->loop->grpc, connection);
    }
}

void grpc_begin(struct loop_connection *connection)
{
    connection->unknown = true;
    h2o_socket_read_start(connection->socket, on_first_bytes);
    if (connection->socket->input->size > 0) {
        /* The first bytes arrived together with the end of the TLS handshake. */
        on_first_bytes(connection->socket, NULL);
    }
}

void grpc_turn(struct loop *loop)
{
    struct grpc_front *front = loop->grpc;
    h2o_linklist_t due;

    if (front == NULL) {
        return;
    }
    if (front->deadlines.n > 0) {
        deadlines_run(&front->deadlines, clock_now_ms(), grpc_stream_time_over);
    }
    h2o_linklist_init_anchor(&due);
    h2o_linklist_insert_list(&due, &front->awake);
    while (!h2o_linklist_is_empty(&due)) {
        struct grpc_session *session = container_of(due.next, struct grpc_session, awake);
        h2o_linklist_unlink(&session->awake);
        grpc_session_serve(session);
    }
}

bool grpc_is_due(const struct loop *loop)
{
    return loop->grpc != NULL && loop->grpc->awake.next != &loop->grpc->awake;
}

/* Ends all streaming calls of the session if the node is unfit. If it only knows no Raft leader,
 * ends those whose clients asked for an error in that case. Idle calls are ended too, because a
 * client tries another node only after its call has ended. */
static void unserved_end(struct grpc_session *session, uint64_t now_ms)
{
    const bool is_unfit = unfit_is(session->front->loop);

    if (!is_unfit && !waiting_is_hopeless(session->front->loop, now_ms)) {
        return;
    }
    for (h2o_linklist_t *link = session->streams.next; link != &session->streams;
         link = link->next) {
        struct grpc_stream *stream = container_of(link, struct grpc_stream, all);
        if (!stream->begun || stream->ended || stream->call.method->unary) {
            continue;
        }
        if (is_unfit) {
            grpc_reject(&stream->call);
        } else if (stream->call.needs_leader) {
            grpc_end(&stream->call, GRPC_UNAVAILABLE, GRPC_NO_LEADER);
        }
    }
}

/* Sends a withheld preface once the node is fit, or closes the connection when its time is up. */
static void silence_look(struct grpc_session *session, uint64_t now_ms)
{
    if (!unfit_is(session->front->loop)) {
        grpc_session_wake(session);
    } else if (now_ms >= session->silent_until_ms) {
        shutdown(h2o_socket_get_fd(session->socket), SHUT_RDWR);
    }
}

void grpc_look(struct loop_connection *connection, uint64_t now_ms)
{
    struct grpc_session *session = connection->grpc;
    const struct front_server *server = session->front->loop->server;
    const uint32_t idle_ms_max = session->n_streams == 0 ? front_server_keepalive_ms(server)
                                                         : server->options.idle_timeout_ms;

    connection->answer_bytes = session->unsent_bytes + session->rest.n;
    connection->held_bytes =
        SESSION_BYTES + session->held_bytes - session->unsent_bytes + session->socket->input->size;
    connection->receiving = session->n_receiving > 0;
    connection->answering = session->rest.n > 0 || session->unsent_bytes > 0;
    if (!h2o_linklist_is_empty(&session->emptied) && session->rest.n == 0) {
        /* The streams in `emptied` wait to send more, perhaps only because memory was short. Let
         * them try again. */
        grpc_session_wake(session);
    }
    if (session->n_streams > 0) {
        unserved_end(session, now_ms);
    } else if (session->silent_until_ms != 0) {
        silence_look(session, now_ms);
    }
    if (session->heard) {
        session->heard = session->asked = false;
        session->heard_ms = now_ms;
    }
    if (now_ms - session->heard_ms < idle_ms_max) {
        return;
    }
    if (session->asked) {
        if (now_ms - session->heard_ms >= 2 * (uint64_t)idle_ms_max) {
            /* The client has not answered the PING. */
            shutdown(h2o_socket_get_fd(session->socket), SHUT_RDWR);
        }
        return;
    }
    session->asked = session->ask = true;
    session->leave = session->leave || session->n_streams == 0;
    grpc_session_wake(session);
}

/* ---- Shutting the gRPC server down gracefully ---- */

static void each_session(struct loop *loop, void (*visit)(struct grpc_session *))
{
    for (struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        if (connection->grpc != NULL) {
            visit(connection->grpc);
        }
    }
}

/* Ends the session's streaming calls with "the server is shutting down". With `unary`, ends its
 * unary calls too. Skips streams whose headers are incomplete: they may have no method yet, and
 * grpc_stream_begin() checks them later. */
static void calls_end(struct grpc_session *session, bool unary)
{
    for (h2o_linklist_t *link = session->streams.next; link != &session->streams;
         link = link->next) {
        struct grpc_stream *stream = container_of(link, struct grpc_stream, all);
        if (stream->begun && !stream->ended && (unary || !stream->call.method->unary)) {
            grpc_end(&stream->call, GRPC_UNAVAILABLE, "the server is shutting down");
        }
    }
}

static void stop_begin(struct grpc_session *session)
{
    session->leave = true;
    calls_end(session, false);
    grpc_session_wake(session);
}

static void stop_go_on(struct grpc_session *session)
{
    session->take_no_more = true;
    grpc_session_wake(session);
}

static void stop_end(struct grpc_session *session)
{
    calls_end(session, true);
    stop_go_on(session);
}

void grpc_stop_begin(struct loop *loop)
{
    if (loop->grpc != NULL) {
        loop->grpc->stopping = true;
        each_session(loop, stop_begin);
    }
}

void grpc_stop_go_on(struct loop *loop)
{
    each_session(loop, stop_go_on);
}

bool grpc_is_busy(const struct loop *loop)
{
    for (const struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        if (connection->grpc != NULL &&
            (connection->grpc->n_streams > 0 || connection->grpc->rest.n > 0)) {
            return true;
        }
    }
    return false;
}

void grpc_stop_end(struct loop *loop)
{
    if (loop->grpc != NULL) {
        each_session(loop, stop_end);
        grpc_turn(loop);
    }
}
