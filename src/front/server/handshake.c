/* Runs the TLS handshake of a new client connection:
 *
 * - Peek at the first byte, to tell TLS from plain HTTP.
 * - Wait until the rate limit for the client's address allows a handshake. Nothing is
 *   read before that, so waiting costs no memory.
 * - Run the handshake, and pass the connection to server_connection_serve().
 *
 * The connection is closed if the wait would be too long, or if the handshake fails or times out.
 */
#include "front/server/handshake.h"

#include "base/clock.h"
#include "front/http/h2o/linger.h"
#include "front/http/h2o/malformed.h"
#include "front/loop/tls_socket.h"
#include "front/server/thread.h"
#include "runtime/log.h"
#include "runtime/metrics.h"
#include "security/throttle.h"
#include "security/tls/tls.h"

#include <errno.h>
#include <sys/socket.h>

#define HANDSHAKE_MS_MAX 10000
#define WAIT_MS_MIN      50
#define WAIT_MS_MAX      2000
/* At most 1/WAITING_SHARE of connections_max may wait for the rate limit. */
#define WAITING_SHARE 16
/* For the rate limit, a failed handshake counts as this many additional handshakes. */
#define FAILURE_COST 4
#define HELD_BYTES   (64u << 10) /* Estimate for OpenSSL's buffers and state */

struct handshake {
    struct tls_socket *tls; /* NULL until the rate limit lets the handshake start */
    uint64_t until_ms;
    uint64_t asked_ms; /* When the rate limit first delayed the handshake, or 0 */
    uint64_t retry_ms; /* When to check the rate limit again; 0 if not waiting */
    uint64_t work_us;  /* Processor time so far */
};

int handshakes_open(struct front_server *server)
{
    const uint32_t rate = server->options.handshakes_per_second_max;
    if (rate == 0 || tls_mode(server->options.tls, TLS_CLIENTS) == TLS_OFF) {
        return 0;
    }
    server->handshakes.throttle = throttle_new(rate, 1000000 / rate);
    if (server->handshakes.throttle == NULL) {
        return -1;
    }
    pthread_mutex_init(&server->handshakes.mutex, NULL);
    return 0;
}

void handshakes_close(struct front_server *server)
{
    if (server->handshakes.throttle != NULL) {
        throttle_free(server->handshakes.throttle);
        pthread_mutex_destroy(&server->handshakes.mutex);
    }
}

/* Charges `cost` handshakes to the rate limit of the client's address, and returns 0. With
 * `may_refuse`, an address over its limit is not charged, and the result is the time to wait in ms.
 */
static uint64_t address_charge(const struct loop_connection *connection, uint64_t cost,
                               bool may_refuse)
{
    struct front_server *server = connection->loop->server;
    struct throttle *throttle = server->handshakes.throttle;
    if (throttle == NULL || cost == 0) {
        return 0;
    }
    const struct source key = source_network(&connection->source);
    const uint64_t now_us = clock_now_us();
    pthread_mutex_lock(&server->handshakes.mutex);
    uint64_t wait_us = 0;
    if (may_refuse) {
        wait_us = throttle_wait_us(throttle, &key, sizeof(key), now_us);
    }
    for (uint64_t i = 0; i < cost && wait_us == 0; i++) {
        throttle_count(throttle, &key, sizeof(key), now_us);
    }
    pthread_mutex_unlock(&server->handshakes.mutex);
    return (wait_us + 999) / 1000;
}

static uint64_t processor_us(void)
{
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
}

/* Charges processor time to the client's address, as additional handshakes. With a limit of up to
 * 1,000 handshakes a second, one address gets at most half a processor. A higher limit allows more.
 */
static void work_charge(struct loop_connection *connection, uint64_t work_us)
{
    const uint32_t rate = connection->loop->server->options.handshakes_per_second_max;
    const uint64_t unit_us = rate > 0 && rate < 1000 ? 500000 / rate : 500;
    struct handshake *handshake = connection->handshake;
    const uint64_t charged = handshake->work_us / unit_us;
    handshake->work_us += work_us;
    address_charge(connection, handshake->work_us / unit_us - charged, false);
}

/* Logs a warning with the client's address, unless one was logged in the last minute. *warned_ms
 * holds the time of the last warning of this kind. */
static void warn(const struct loop_connection *connection, uint64_t *warned_ms, const char *event,
                 const char *cause)
{
    if (loop_warning_is_due(warned_ms)) {
        char from[SOURCE_TEXT_BYTES];
        source_text(&connection->source, from);
        log_warning(event, LOG_TEXT("from", from), LOG_TEXT("cause", cause));
    }
}

/* ---- Ending a handshake ---- */

static void handshake_free(struct loop_connection *connection)
{
    h2o_socket_read_stop(connection->socket);
    free(connection->handshake);
    connection->handshake = NULL;
}

static void connection_close(struct loop_connection *connection)
{
    if (connection->handshake->tls != NULL) {
        tls_socket_free(connection->handshake->tls);
    }
    handshake_free(connection);
    h2o_socket_close(connection->socket);
}

static void handshake_fail(struct loop_connection *connection, enum metrics_counter result)
{
    metrics_add(result, 1);
    address_charge(connection, FAILURE_COST, false);
    connection_close(connection);
}

static void handshake_finish(struct loop_connection *connection)
{
    struct tls_socket *tls = connection->handshake->tls;
    SSL *ssl = tls_socket_ssl(tls);
    connection->certificate = tls_names_of(connection->loop->server->options.tls, ssl);
    metrics_add(SSL_session_reused(ssl) ? METRIC_HANDSHAKES_RESUMED : METRIC_HANDSHAKES_OK, 1);
    handshake_free(connection);
    connection->tls = tls;
    connection->is_encrypted = true;
    const unsigned char *protocol;
    unsigned protocol_len;
    SSL_get0_alpn_selected(ssl, &protocol, &protocol_len);
    server_connection_serve(connection, h2o_memis(protocol, protocol_len, H2O_STRLIT("h2")));
}

/* ---- Running the handshake when the rate limit allows it ---- */

/* Continues the handshake when the socket is ready, and acts on the result. */
static void on_ready(h2o_socket_t *socket, const char *)
{
    /* An error of libh2o is ignored, because tls_socket_shake() detects it too. */
    struct loop_connection *connection = socket->on_close.data;
    const char *cause;
    const uint64_t began_us = processor_us();
    const enum tls_socket_step step = tls_socket_shake(connection->handshake->tls, &cause);
    work_charge(connection, processor_us() - began_us);
    switch (step) {
    case TLS_SOCKET_DONE:
        handshake_finish(connection);
        break;
    case TLS_SOCKET_WANTS_READ:
        h2o_socket_read_start(socket, on_ready);
        break;
    case TLS_SOCKET_WANTS_WRITE:
        h2o_socket_read_stop(socket);
        h2o_socket_notify_write(socket, on_ready);
        break;
    case TLS_SOCKET_ABANDONED:
        handshake_fail(connection, METRIC_HANDSHAKES_ABANDONED);
        break;
    case TLS_SOCKET_FAILED:
        warn(connection, &connection->loop->handshakes.failure_warned_ms,
             "the TLS handshake of a client failed", cause);
        /* Close without a reset: the client may already have sent its request, and must still
         * receive the alert. */
        linger_prepare(connection);
        handshake_fail(connection, METRIC_HANDSHAKES_FAILED);
        break;
    }
}

static void admission_take(struct loop_connection *connection)
{
    const struct loop *loop = connection->loop;
    const struct front_server_options *options = &loop->server->options;
    struct handshake *handshake = connection->handshake;
    SSL_CTX *context = tls_context(options->tls, TLS_SERVE_CLIENTS);
    handshake->tls = tls_socket_new(loop->handshakes.buffers, connection->socket, context);
    SSL_CTX_free(context);
    handshake->until_ms =
        clock_now_ms() +
        (options->idle_timeout_ms < HANDSHAKE_MS_MAX ? options->idle_timeout_ms : HANDSHAKE_MS_MAX);
    if (handshake->tls == NULL) {
        connection_close(connection);
    } else {
        on_ready(connection->socket, NULL);
    }
}

/* Starts the handshake if the rate limit allows it. Otherwise delays it, or closes the connection.
 * A delayed handshake comes here again, because earlier handshakes may have been charged extra
 * meanwhile. */
static void admission_ask(struct loop_connection *connection)
{
    struct loop *loop = connection->loop;
    const struct front_server_options *options = &loop->server->options;
    struct handshake *handshake = connection->handshake;
    const uint64_t wait_ms = address_charge(connection, 1, true);
    if (wait_ms == 0) {
        admission_take(connection);
        return;
    }
    warn(connection, &loop->handshakes.flood_warned_ms,
         "the TLS handshakes of an address are slowed",
         "they are more, or cost more, than handshakes_per_second_max allows");
    const uint64_t now_ms = clock_now_ms();
    if (handshake->asked_ms == 0) {
        handshake->asked_ms = now_ms;
        metrics_add(METRIC_HANDSHAKES_SLOWED, 1);
    }
    if (now_ms + wait_ms > handshake->asked_ms + WAIT_MS_MAX || connection->cut ||
        atomic_load(&loop->stopping) ||
        loop->handshakes.n_waiting > options->connections_max / options->loops / WAITING_SHARE) {
        metrics_add(METRIC_HANDSHAKES_REFUSED, 1);
        connection_close(connection);
        return;
    }
    loop->handshakes.n_waiting++;
    handshake->retry_ms = now_ms + (wait_ms > WAIT_MS_MIN ? wait_ms : WAIT_MS_MIN);
    handshake->until_ms = UINT64_MAX;
    h2o_socket_read_stop(connection->socket);
}

/* ---- Telling TLS from plain HTTP by the first byte ---- */

static void plain_take(struct loop_connection *connection)
{
    if (tls_mode(connection->loop->server->options.tls, TLS_CLIENTS) == TLS_OPTIONAL) {
        handshake_free(connection);
        server_connection_serve(connection, false);
        return;
    }
    const char *answer = malformed_answer_not_tls();
    metrics_add(METRIC_RESPONSES_4XX, 1);
    if (send(h2o_socket_get_fd(connection->socket), answer, strlen(answer),
             MSG_DONTWAIT | MSG_NOSIGNAL) > 0) {
        linger_prepare(connection);
    }
    connection_close(connection);
}

static void on_first_byte(h2o_socket_t *socket, const char *)
{
    /* An error of libh2o is ignored, because recv() detects it too. */
    struct loop_connection *connection = socket->on_close.data;
    unsigned char byte;
    const ssize_t n = recv(h2o_socket_get_fd(socket), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        /* The client closed without sending, as a TCP health check does. This does not count
         * towards the rate limit. */
        connection_close(connection);
    } else if (n > 0 && byte == SSL3_RT_HANDSHAKE) {
        admission_ask(connection);
    } else if (n > 0) {
        plain_take(connection);
    }
}

void handshake_begin(struct loop_connection *connection)
{
    connection->handshake = malloc(sizeof(*connection->handshake));
    if (connection->handshake == NULL) {
        h2o_socket_close(connection->socket);
        return;
    }
    *connection->handshake = (struct handshake){
        .until_ms = clock_now_ms() + front_server_keepalive_ms(connection->loop->server)};
    h2o_socket_dont_read(connection->socket, 1);
    h2o_socket_read_start(connection->socket, on_first_byte);
}

void handshake_look(struct loop_connection *connection, uint64_t now_ms)
{
    struct handshake *handshake = connection->handshake;
    struct loop *loop = connection->loop;
    connection->held_bytes = handshake->tls != NULL ? HELD_BYTES : 0;
    if (handshake->retry_ms != 0 &&
        (now_ms >= handshake->retry_ms || connection->cut || atomic_load(&loop->stopping))) {
        handshake->retry_ms = 0;
        loop->handshakes.n_waiting--;
        h2o_socket_read_start(connection->socket, on_first_byte);
    }
    if (now_ms >= handshake->until_ms && !connection->cut) {
        loop_connection_cut(connection);
    }
}
