/* The thread of one event loop. It accepts connections, and alternates between one iteration of
 * libh2o's event loop and the server's own work. That work includes delivering watch events,
 * submitting operations to the replica, and enforcing timeouts. At shutdown the thread drains its
 * connections. */
#include "front/server/thread.h"

#include "base/clock.h"
#include "base/error_text.h"
#include "base/number.h"
#include "base/worker.h"
#include "core/monitor/top.h"
#include "front/grpc/front.h"
#include "front/http/connection.h"
#include "front/http/gzip.h"
#include "front/http/h2o/auth_header_cache.h"
#include "front/http/h2o/linger.h"
#include "front/http/report.h"
#include "front/http/topics.h"
#include "front/loop/buffers.h"
#include "front/loop/request.h"
#include "front/loop/runner.h"
#include "front/loop/tls_socket.h"
#include "front/server/connection_monitor.h"
#include "front/server/handshake.h"
#include "front/watch/watching.h"
#include "runtime/access_trace/trace.h"
#include "runtime/inbox_job.h"
#include "runtime/log.h"
#include "runtime/metrics.h"
#include "security/tls/tls.h"
#include "tiers/repair.h"

#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* The most connections accepted per wake-up, so that open connections are served too. */
#define ACCEPTS_MAX 16
/* The longest sleep in one loop iteration. Timeouts fire late by at most this time. */
#define ROUND_MS_MAX 50
/* The longest sleep in one loop iteration while a request waits for room in the memory budget. */
#define RESERVATIONS_MS 2
/* At shutdown, connections get at least this time to deliver their last responses, even beyond
 * drain_timeout. */
#define CLOSE_MS_MAX 1000
/* At shutdown, idle connections stay open for this time, so that clients see the GOAWAY before they
 * send more. */
#define GOAWAY_MS 100
/* For this time after the start of a shutdown, HTTP/2 clients may still begin requests on open
 * connections. */
#define LAST_REQUESTS_MS 1000
/* After accept() has run out of descriptors or memory, the loop accepts no connections for this
 * time. */
#define ACCEPT_PAUSE_MS 100

/* ---- Accepting connections, and limiting their number ---- */

static void connection_closed(void *pointer)
{
    struct loop_connection *connection = pointer;

    *connection->link = connection->next;
    if (connection->next != NULL) {
        connection->next->link = connection->link;
    }
    linger_begin(connection);
    reservation_leave(&http_of(connection)->intake.body);
    atomic_fetch_sub_explicit(&connection->loop->server->connections, 1, memory_order_relaxed);
    caller_forget(connection);
    auth_header_cache_forget(connection);
    free(connection->certificate);
    free(http_of(connection));
}

static void report_surplus(struct loop *loop)
{
    metrics_add(METRIC_REFUSED_CONNECTIONS, 1);
    if (loop_warning_is_due(&loop->surplus_warned_ms)) {
        log_warning("clients are refused: connections_max is reached",
                    LOG_U64("connections_max", loop->server->options.connections_max));
    }
}

/* Closes the oldest surplus connection, which is one that was accepted beyond connections_max. A
 * few are accepted so that health checks still work, and idle ones must not use up that allowance.
 * Searches only the loop's 2 * LOOP_CONNECTIONS_SPARE newest connections. Returns false if it finds
 * none. */
static bool surplus_cut(struct loop *loop)
{
    struct loop_connection *oldest = NULL;
    int n = 0;

    for (struct loop_connection *connection = loop->connections;
         connection != NULL && n < 2 * LOOP_CONNECTIONS_SPARE; connection = connection->next, n++) {
        if (connection->surplus && !connection->cut) {
            oldest = connection;
        }
    }
    if (oldest == NULL) {
        return false;
    }
    loop_connection_cut(oldest);
    return true;
}

/* Returns whether one more connection may be accepted when `open` connections exist. May close a
 * surplus connection to make room. */
static bool connection_fits(struct loop *loop, uint32_t open)
{
    const uint32_t most = loop->server->options.connections_max;

    if (open < most) {
        return true;
    }
    report_surplus(loop);
    return open < most + LOOP_CONNECTIONS_SPARE ||
           (open < most + 2 * LOOP_CONNECTIONS_SPARE && surplus_cut(loop));
}

void server_connection_serve(struct loop_connection *connection, bool is_http2)
{
    struct loop *loop = connection->loop;

    if (connection->takes_grpc) {
        grpc_begin(connection);
    } else if (is_http2) {
        h2o_http2_accept(&loop->accept, connection->socket,
                         *h2o_get_timestamp(&loop->context, NULL, NULL));
    } else {
        h2o_accept(&loop->accept, connection->socket);
    }
}

/* Creates the connection for a socket, and adds it to the loop. If there are too many connections
 * or no memory, closes the socket and returns NULL. */
static struct loop_connection *connection_new(struct loop *loop, h2o_socket_t *socket)
{
    struct http_connection *whole = NULL;
    uint32_t open = atomic_fetch_add_explicit(&loop->server->connections, 1, memory_order_relaxed);

    if (connection_fits(loop, open)) {
        whole = calloc(1, sizeof(*whole));
    }
    if (whole == NULL) {
        atomic_fetch_sub_explicit(&loop->server->connections, 1, memory_order_relaxed);
        h2o_socket_close(socket);
        return NULL;
    }
    struct loop_connection *connection = &whole->connection;
    *connection = (struct loop_connection){.loop = loop,
                                           .socket = socket,
                                           .lingering_fd = -1,
                                           .surplus = open >= loop->server->options.connections_max,
                                           .next = loop->connections,
                                           .link = &loop->connections};
    if (loop->connections != NULL) {
        loop->connections->link = &connection->next;
    }
    loop->connections = connection;
    socket->on_close.cb = connection_closed;
    socket->on_close.data = connection;
    return connection;
}

/* Creates an HTTP connection on `fd`. When `client` sends a plain HTTP request on its gRPC
 * connection, the gRPC code relays that request through `fd`. The new connection inherits the
 * client's address and certificate. Returns false if there are too many connections, or no memory.
 */
static bool connection_adopt(const struct loop_connection *client, int fd)
{
    struct loop *loop = client->loop;
    struct loop_connection *connection =
        connection_new(loop, h2o_evloop_socket_create(loop->context.loop, fd, 0));

    if (connection == NULL) {
        return false;
    }
    connection->source = client->source;
    connection->is_local = client->is_local;
    connection->is_encrypted = client->is_encrypted;
    if (client->certificate != NULL) {
        connection->certificate =
            tls_names_of(loop->server->options.tls, tls_socket_ssl(client->tls));
    }
    server_connection_serve(connection, false);
    return true;
}

/* Enables TCP keep-alive, so that the kernel ends the connection after the client's machine has
 * been silent for `ms`, even with nothing to send. Errors are ignored, because the other timeouts
 * still apply. */
static void enable_keepalive(int fd, unsigned ms)
{
    enum { PROBES = 4, PAUSE_S_MAX = 3600 };
    const int pause_s = (int)number_min(ms / 1000 / PROBES + 1, PAUSE_S_MAX);

    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &pause_s, sizeof(pause_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &pause_s, sizeof(pause_s));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
}

/* Sets up an accepted socket, and starts its TLS handshake or its protocol. With `any`, the client
 * may also speak gRPC. */
static void connection_opened(struct loop *loop, h2o_socket_t *socket, bool any)
{
    struct loop_connection *connection = connection_new(loop, socket);

    if (connection == NULL) {
        return;
    }
    metrics_add(METRIC_CONNECTIONS_ACCEPTED, 1);
    connection->takes_grpc = any;
    connection->source = source_of_socket(h2o_socket_get_fd(socket), &connection->is_local);
    enable_keepalive(h2o_socket_get_fd(socket), loop->server->options.idle_timeout_ms);
    if (loop->handshakes.buffers != NULL) {
        handshake_begin(connection);
    } else {
        server_connection_serve(connection, false);
    }
}

/* Stops accepting for ACCEPT_PAUSE_MS. Without free descriptors the listeners stay readable, so
 * polling them would be a busy loop. */
static void accept_pause(struct loop *loop, int error)
{
    for (size_t i = 0; i < loop->n_listeners; i++) {
        h2o_socket_read_stop(loop->listeners[i]);
    }
    loop->accept_again_ms = clock_now_ms() + ACCEPT_PAUSE_MS;
    if (loop_warning_is_due(&loop->accept_warned_ms)) {
        log_warning("connections cannot be accepted at the moment",
                    LOG_TEXT("cause", strerror(error)));
    }
}

static void connections_accept(h2o_socket_t *listener, bool any, int most)
{
    struct loop *loop = listener->data;

    for (int i = 0; i < most; i++) {
        h2o_socket_t *socket = h2o_evloop_socket_accept(listener);
        if (socket == NULL) {
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
                accept_pause(loop, errno);
            }
            return;
        }
        connection_opened(loop, socket, any);
    }
}

static void on_accept(h2o_socket_t *listener, const char *error)
{
    if (error == NULL) {
        connections_accept(listener, false, ACCEPTS_MAX);
    }
}

static void on_accept_any(h2o_socket_t *listener, const char *error)
{
    if (error == NULL) {
        connections_accept(listener, true, ACCEPTS_MAX);
    }
}

static void accept_resume(struct loop *loop)
{
    for (size_t i = 0; i < loop->n_listeners; i++) {
        h2o_socket_read_start(loop->listeners[i],
                              i < loop->n_http_listeners ? on_accept : on_accept_any);
    }
}

/* ---- Callbacks for the results and questions that other threads send to this loop ---- */

static void on_inbox(h2o_socket_t *socket, const char *)
{
    struct loop *loop = socket->data;

    loop->has_replies = true;
}

static void jobs_finish(struct loop *loop)
{
    for (struct inbox_item *item = inbox_take(loop->jobs); item != NULL;) {
        struct inbox_job *job = container_of(item, struct inbox_job, item);
        item = item->next;
        job->done(job);
    }
}

static void on_jobs(h2o_socket_t *socket, const char *)
{
    jobs_finish(socket->data);
}

static void on_questions(h2o_socket_t *socket, const char *)
{
    report_questions_take(socket->data);
}

static void on_reader(h2o_socket_t *socket, const char *)
{
    struct loop *loop = socket->data;

    tiers_reader_complete(loop->reader);
}

/* ---- Running the event loop, and shutting it down gracefully ---- */

/* Runs one loop iteration: waits for socket events unless work is pending, and then lets each
 * component do its work. */
static void run_iteration(struct loop *loop)
{
    int sleep_ms = 0;

    if (!watching_is_due(loop) && !topics_are_due(loop) && !grpc_is_due(loop) &&
        !gzip_is_due(loop)) {
        sleep_ms = runners_sleep_ms(loop, reservations_wait(loop) ? RESERVATIONS_MS : ROUND_MS_MAX);
    }
    h2o_evloop_run(loop->context.loop, sleep_ms);
    if (loop->has_replies) {
        loop->has_replies = false;
        request_replies(loop);
    }
    if (reservations_wait(loop)) {
        buffers_recount(loop);
        reservations_turn(loop);
    }
    topics_turn(loop);
    watching_turn(loop);
    runners_turn(loop);
    if (gzip_is_due(loop)) {
        gzip_turn(loop);
        /* Run libh2o's pending write callbacks now, so that it learns of gzip_turn()'s writes
         * before it chooses which sockets to poll. */
        h2o_timeout__do_post_callback(loop->context.loop);
    }
    request_consistent_flush(loop);
    request_outgoing_flush(loop);
    request_expire(loop);
    grpc_turn(loop);
    connection_monitor_check(loop);
    linger_check(loop);
    if (loop->accept_again_ms != 0 && clock_now_ms() >= loop->accept_again_ms) {
        loop->accept_again_ms = 0;
        accept_resume(loop);
    }
}

static void stop_listening(struct loop *loop)
{
    while (loop->n_listeners > 0) {
        h2o_socket_t *listener = loop->listeners[--loop->n_listeners];
        h2o_socket_read_stop(listener);
        h2o_socket_close(listener);
    }
}

static int is_under_way(h2o_req_t *req, void *)
{
    return req->input.method.base != NULL; /* The method is set only while there is a request */
}

/* Returns whether any socket has unread input. A loop that is busy, or short of processor time, may
 * not have read all requests that have arrived. */
static bool any_unread(const struct loop *loop)
{
    for (struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        int n = 0;
        if (h2o_socket_is_reading(connection->socket) &&
            ioctl(h2o_socket_get_fd(connection->socket), FIONREAD, &n) == 0 && n > 0) {
            return true;
        }
    }
    return false;
}

/* Whether any request waits, or any answer is not completely sent. */
static bool any_under_way(struct loop *loop)
{
    const h2o_globalconf_t *config = loop->context.globalconf;

    return grpc_is_busy(loop) ||
           config->http1.callbacks.foreach_request(&loop->context, is_under_way, NULL) != 0 ||
           config->http2.callbacks.foreach_request(&loop->context, is_under_way, NULL) != 0 ||
           any_unread(loop);
}

static void connections_cut(struct loop *loop)
{
    for (struct loop_connection *connection = loop->connections; connection != NULL;
         connection = connection->next) {
        loop_connection_cut(connection);
    }
}

/* Reports the end of input to each connection, which then sends its pending output and closes. The
 * end is only simulated, because after SHUT_RD the kernel would answer further input with a reset.
 * Unfinished handshakes are aborted. */
static void inputs_end(struct loop *loop)
{
    for (struct loop_connection *connection = loop->connections, *next; connection != NULL;
         connection = next) {
        next = connection->next;
        if (connection->handshake != NULL) {
            loop_connection_cut(connection);
        } else if (h2o_socket_is_reading(connection->socket)) {
            http_of(connection)->intake.on_read(connection->socket, h2o_socket_error_closed);
        }
    }
}

static void waiting_end(struct loop *loop)
{
    reservations_end(loop);
    request_end_all(loop);
}

/* Lets the accepted requests finish, and ends those that are left at `until`. */
static void requests_drain(struct loop *loop, uint64_t began, uint64_t until)
{
    guard_stop_begin(loop);
    watching_stop(loop);
    grpc_stop_begin(loop);
    while (loop->connections != NULL && clock_now_ms() < until &&
           (clock_now_ms() < began + GOAWAY_MS || any_under_way(loop))) {
        run_iteration(loop);
        if (clock_now_ms() >= began + LAST_REQUESTS_MS) {
            guard_stop_go_on(loop);
            grpc_stop_go_on(loop);
        }
    }
    waiting_end(loop);
    guard_stop_go_on(loop); /* GOAWAY tells clients which requests they may retry */
    grpc_stop_end(loop);
    /* If the deadline has passed, run libh2o once more: it writes HTTP/2 responses at the end of an
     * iteration. Before the deadline, skip this run, because it could accept another request. */
    if (clock_now_ms() >= until) {
        h2o_evloop_run(loop->context.loop, 0);
    }
}

static _Atomic size_t n_cut; /* Connections that all loops together have aborted at shutdown */

size_t server_loops_cut_take(void)
{
    return atomic_exchange(&n_cut, 0);
}

struct tally {
    const h2o_conn_t *last;
    size_t n;
};

static int connection_tally(h2o_req_t *req, void *context)
{
    struct tally *tally = context;
    tally->n += req->conn != tally->last;
    tally->last = req->conn;
    return 0;
}

/* Shuts the loop down gracefully: stops listening, lets requests finish, and closes each connection
 * once its client has the responses. Aborts the connections that remain at the deadline. */
static void connections_drain(struct loop *loop)
{
    const uint64_t began = clock_now_ms(), until = atomic_load(&loop->drain_until);

    /* Accept the backlog first. Closing a listener resets those connections, and their clients may
     * have sent requests. */
    for (size_t i = 0; i < loop->n_listeners; i++) {
        connections_accept(loop->listeners[i], i >= loop->n_http_listeners, SOMAXCONN);
    }
    stop_listening(loop);
    requests_drain(loop, began, until);
    /* Count the connections whose HTTP/2 responses still wait for flow control as aborted, because
     * inputs_end() drops these responses. */
    struct tally unfinished = {0};
    loop->context.globalconf->http2.callbacks.foreach_request(&loop->context, connection_tally,
                                                              &unfinished);
    n_cut += unfinished.n;
    const uint64_t closed = clock_now_ms() + CLOSE_MS_MAX;
    for (uint64_t now; (now = clock_now_ms()) < until || now < closed;) {
        inputs_end(loop);
        if (linger_settle(loop, now - began) && loop->connections == NULL) {
            return;
        }
        run_iteration(loop);
        waiting_end(loop);
    }
    size_t n_left = 0;
    for (const struct loop_connection *left = loop->connections; left != NULL; left = left->next) {
        n_left++;
    }
    /* Count the connections that are still open as aborted. They may include the connections with
     * unfinished HTTP/2 responses, which were already counted above. */
    n_cut += n_left > unfinished.n ? n_left - unfinished.n : 0;
    while (loop->connections != NULL) {
        connections_cut(loop);
        run_iteration(loop);
        waiting_end(loop);
    }
}

static void loop_run(void *argument)
{
    struct loop *loop = argument;

    while (!atomic_load_explicit(&loop->stopping, memory_order_acquire)) {
        run_iteration(loop);
    }
    connections_drain(loop);
    /* Send the operations that the last iteration has queued to the replica. server_loop_free()
     * frees them after the replica has sent them back. */
    request_consistent_flush(loop);
    request_outgoing_flush(loop);
    /* Close the sockets of lingering connections on this thread. A libh2o socket points to
     * thread-local data, so it must not outlive the thread that created it. */
    linger_end_all(loop);
}

/* ---- Creating and destroying an event loop ---- */

static void listeners_add(struct loop *loop, const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->n; i++) {
        h2o_socket_t *listener = h2o_evloop_socket_create(loop->context.loop, listeners->fds[i],
                                                          H2O_SOCKET_FLAG_DONT_READ);
        listener->data = loop;
        loop->listeners[loop->n_listeners++] = listener;
    }
}

/* Makes the loop call `callback` when `fd` is readable. Returns false if no descriptor is left. */
static bool signal_add(struct loop *loop, int fd, h2o_socket_cb callback)
{
    assert(loop->n_signals < sizeof(loop->signals) / sizeof(*loop->signals));
    h2o_socket_t *socket = loop_descriptor_watch(loop, fd, callback);
    if (socket != NULL) {
        loop->signals[loop->n_signals++] = socket;
    }
    return socket != NULL;
}

/* Opens the parts of a loop that can fail. */
static int parts_open(struct loop *loop, struct front_server *server, char *error_text,
                      size_t error_text_size)
{
    const int rv = tiers_reader_open(server->options.tiers, &loop->reader);
    if (rv != 0) {
        return error_text_print(error_text, error_text_size, "reader of the tiers: %s",
                                tiers_strerror(rv));
    }
    tiers_reader_observe(loop->reader, top_read_add, NULL);
    tiers_reader_observe_absent(loop->reader, top_absent_read_add);
    tiers_reader_await_repairs(loop->reader);
    if (server->options.trace != NULL &&
        (loop->trace = access_lane_open(server->options.trace)) == NULL) {
        return error_text_print(error_text, error_text_size, "access trace: out of memory");
    }
    loop->inbox = inbox_new();
    loop->jobs = inbox_new();
    if (loop->inbox == NULL || loop->jobs == NULL ||
        !signal_add(loop, inbox_fd(loop->jobs), on_jobs) ||
        !signal_add(loop, inbox_fd(loop->inbox), on_inbox) ||
        !signal_add(loop, tiers_reader_fd(loop->reader), on_reader) || watching_open(loop) != 0 ||
        topics_open(loop) != 0 || !runners_open(loop) ||
        (loop == server->loops &&
         !signal_add(loop, inbox_fd(replica_questions(server->options.replica)), on_questions))) {
        return error_text_print(error_text, error_text_size, "descriptors: %s", strerror(errno));
    }
    if ((loop->n_listeners > loop->n_http_listeners && grpc_open(loop, connection_adopt) != 0) ||
        (tls_mode(server->options.tls, TLS_CLIENTS) != TLS_OFF &&
         (loop->handshakes.buffers = tls_socket_buffers_new(loop->server->options.tls)) == NULL)) {
        return error_text_print(error_text, error_text_size, "out of memory");
    }
    return 0;
}

int server_loop_open(struct loop *loop, struct front_server *server,
                     const struct listeners *listeners, const struct listeners *etcd_listeners,
                     char *error_text, size_t error_text_size)
{
    memset(loop, 0, sizeof(*loop));
    loop->server = server;
    reservations_open(loop);
    h2o_linklist_init_anchor(&loop->waiting);
    h2o_linklist_init_anchor(&loop->compressing);
    h2o_linklist_init_anchor(&loop->lingering.list);
    h2o_linklist_init_anchor(&loop->schema_checks);
    h2o_context_init(&loop->context, h2o_evloop_create(), &server->config);
    loop->accept = (h2o_accept_ctx_t){.ctx = &loop->context, .hosts = server->config.hosts};
    listeners_add(loop, listeners);
    loop->n_http_listeners = loop->n_listeners;
    listeners_add(loop, etcd_listeners);
    accept_resume(loop);
    if (parts_open(loop, server, error_text, error_text_size) != 0) {
        server_loop_close(loop);
        server_loop_free(loop);
        return -1;
    }
    return 0;
}

int server_loop_start(struct loop *loop)
{
    return thread_start(&loop->thread, "http", loop_run, loop);
}

void server_loop_close(struct loop *loop)
{
    stop_listening(loop);
    runners_close(loop);
    topics_close(loop);
    watching_close(loop);
    while (loop->n_signals > 0) {
        h2o_socket_close(loop->signals[--loop->n_signals]);
    }
    if (loop->reader != NULL) {
        tiers_reader_close(loop->reader);
    }
    free(loop->spare);
    free(loop->health.text);
    grpc_close(loop);
    access_lane_close(loop->trace);
    tls_socket_buffers_free(loop->handshakes.buffers);
    h2o_context_dispose(&loop->context);
    h2o_evloop_destroy(loop->context.loop); /* Frees the closed sockets, too */
}

void server_loop_free(struct loop *loop)
{
    if (loop->inbox != NULL) {
        request_replies_drop(loop);
    }
    worker_free(loop->schema_worker);
    if (loop->jobs != NULL) {
        jobs_finish(loop);
    }
    free(loop->gate);
    watching_free(loop);
    grants_release(loop->grants);
    rules_release(loop->rules);
    inbox_free(loop->jobs);
    inbox_free(loop->inbox);
}
