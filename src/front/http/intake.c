/* Reads client sockets in place of libh2o, in bounded steps. Reading pauses while a large HTTP/1
 * body waits for room in the memory budget.
 *
 * The size of a request is taken from the raw input. This works because the request's headers stay
 * at the start of the input buffer while libh2o reads an HTTP/1 request.
 */
#include "front/http/intake.h"

#include "front/http/connection.h"
#include "front/http/h2o/early_redirect.h"
#include "front/http/h2o/framing.h"
#include "front/http/h2o/guard_body.h"
#include "front/loop/loop.h"
#include "front/loop/tls_socket.h"

#include <assert.h>
#include <errno.h>
#include <sys/socket.h>

/* The most bytes in one read, if the connection parses its input at once (HTTP/2, gRPC, WebSocket)
 * or has reserved memory for its body. */
#define STEP_BYTES (128u << 10)
/* The free space that libh2o keeps at the end of an input buffer. */
#define SPARE_BYTES 4096
/* This value in req->entity.len, with a NULL body, marks a request that was refused for lack of
 * memory. */
#define REFUSED_LENGTH (SIZE_MAX - 1)

void intake_buffer_fit(h2o_buffer_t **buffer, size_t capacity)
{
    const h2o_buffer_t *old = *buffer;
    h2o_buffer_t *fitted = h2o_mem_alloc(sizeof(*fitted) + capacity);

    assert(capacity >= old->size && capacity > 0);
    *fitted = (h2o_buffer_t){.capacity = capacity,
                             .size = old->size,
                             .bytes = fitted->_buf,
                             ._prototype =
                                 old->bytes != NULL
                                     ? old->_prototype
                                     : container_of(*buffer, h2o_buffer_prototype_t, _initial_buf),
                             ._fd = -1};
    if (old->bytes != NULL) {
        memcpy(fitted->bytes, old->bytes, old->size);
    }
    h2o_buffer_dispose(buffer);
    *buffer = fitted;
}

size_t intake_body_bytes_max(const struct front_server *server)
{
    const struct front_server_options *options = &server->options;

    return options->max_body_bytes > options->max_value_bytes ? options->max_body_bytes
                                                              : options->max_value_bytes;
}

/* ---- Reserving memory for the body of an HTTP/1 request ---- */

static bool is_http1(const struct loop_connection *connection)
{
    return !http_of(connection)->guard.past_preface && connection->grpc == NULL &&
           connection->websocket == NULL;
}

static void body_fit(struct loop_connection *connection)
{
    h2o_buffer_t **input = &connection->socket->input;

    if (http_of(connection)->intake.body.bytes > (*input)->capacity) {
        intake_buffer_fit(input, http_of(connection)->intake.body.bytes + SPARE_BYTES);
    }
}

static void body_wait_ended(struct reservation *reservation, bool is_granted)
{
    struct loop_connection *connection = reservation->sender;

    if (is_granted) {
        body_fit(connection);
        h2o_socket_read_start(connection->socket, http_of(connection)->intake.on_read);
    } else {
        early_answer(early_request_find(connection->socket), REFUSED_LENGTH);
    }
}

void intake_abandon(struct loop_connection *connection)
{
    if (reservation_waits(&http_of(connection)->intake.body)) {
        reservation_leave(&http_of(connection)->intake.body);
        h2o_socket_read_start(connection->socket, http_of(connection)->intake.on_read);
    }
}

/* Returns how many bytes may be read from the connection now. If the body must wait for room in the
 * memory budget, pauses reading and returns 0. */
static size_t allowance_of(struct loop_connection *connection)
{
    const h2o_buffer_t *input = connection->socket->input;
    struct reservation *body = &http_of(connection)->intake.body;

    if (!is_http1(connection) || body->is_granted) {
        return STEP_BYTES;
    }
    if (input->size < INTAKE_FREE_BYTES) {
        return INTAKE_FREE_BYTES;
    }
    const size_t bytes = framing_request_bytes(input->bytes, input->size,
                                               intake_body_bytes_max(connection->loop->server));
    if (bytes <= input->size || connection->cut) {
        /* Read on without reserving memory. If the headers are still incomplete, libh2o limits
         * their size. */
        return INTAKE_FREE_BYTES;
    }
    body->sender = connection;
    if (reservation_ask(body, connection->loop, bytes, body_wait_ended)) {
        body_fit(connection);
        return STEP_BYTES;
    }
    h2o_socket_read_stop(connection->socket);
    return 0;
}

static void body_disposed(void *pointer)
{
    reservation_leave(*(struct reservation **)pointer);
}

void intake_complete(h2o_req_t *req)
{
    struct loop_connection *connection = connection_of(req);

    if (http_of(connection)->intake.body.is_granted) {
        struct reservation **hook = h2o_mem_alloc_shared(&req->pool, sizeof(*hook), body_disposed);
        *hook = &http_of(connection)->intake.body;
    }
}

void intake_release(h2o_req_t *req)
{
    reservation_leave(&http_of(connection_of(req))->intake.body);
    guard_body_release(req);
}

bool intake_is_refused(const h2o_req_t *req)
{
    return req->entity.base == NULL && req->entity.len == REFUSED_LENGTH;
}

/* ---- Reading without TLS ---- */

/* Reads the first bytes of an HTTP/1 request into a buffer of exactly their size. This saves
 * memory, because a request keeps its input buffer for as long as it waits for its response. The
 * return value is that of recv(). */
static ssize_t first_receive(h2o_socket_t *socket)
{
    char bytes[INTAKE_FREE_BYTES];
    const ssize_t n = recv(h2o_socket_get_fd(socket), bytes, sizeof(bytes), MSG_DONTWAIT);

    if (n > 0) {
        intake_buffer_fit(&socket->input, (size_t)n);
        memcpy(socket->input->bytes, bytes, (size_t)n);
        socket->input->size = (size_t)n;
    }
    return n;
}

/* Appends up to `allowance` bytes to the socket's input buffer. The return value is like that of
 * recv(). */
static ssize_t more_receive(h2o_socket_t *socket, size_t allowance)
{
    for (size_t total = 0;;) {
        const h2o_iovec_t space = h2o_buffer_reserve(&socket->input, SPARE_BYTES);
        const size_t wanted = space.len < allowance - total ? space.len : allowance - total;
        const ssize_t n = recv(h2o_socket_get_fd(socket), space.base, wanted, MSG_DONTWAIT);
        if (n <= 0) {
            return total > 0 ? (ssize_t)total : n;
        }
        socket->input->size += (size_t)n;
        total += (size_t)n;
        if ((size_t)n < wanted || total == allowance) {
            return (ssize_t)total;
        }
    }
}

static void on_readable(h2o_socket_t *socket, const char *error)
{
    struct loop_connection *connection = socket->on_close.data;
    ssize_t n;

    if (error != NULL) {
        http_of(connection)->intake.on_read(socket, error);
        return;
    }
    const size_t allowance = allowance_of(connection);
    if (allowance == 0) {
        return;
    }
    if (socket->input->size == 0 && is_http1(connection)) {
        n = first_receive(socket);
    } else {
        n = more_receive(socket, allowance);
    }
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (n <= 0) {
        error = n == 0 ? h2o_socket_error_closed : h2o_socket_error_io;
    }
    http_of(connection)->intake.on_read(socket, error);
}

static void tls_socket_reader(h2o_socket_t *socket, const char *error)
{
    struct loop_connection *connection = socket->on_close.data;
    const size_t before = socket->input->size;

    if (error == NULL && tls_socket_input_error(connection->tls) == NULL) {
        const size_t allowance = allowance_of(connection);
        if (allowance == 0) {
            return;
        }
        tls_socket_read(connection->tls, allowance);
    }
    if (error == NULL) {
        error = tls_socket_input_error(connection->tls);
    }
    if (socket->input->size > before) {
        http_of(connection)->intake.on_read(socket, NULL);
    } else if (error != NULL) {
        http_of(connection)->intake.on_read(socket, error);
    }
}

h2o_socket_cb intake_reader(struct loop_connection *connection, h2o_socket_cb on_read)
{
    http_of(connection)->intake.on_read = on_read;
    h2o_socket_dont_read(connection->socket, 1);
    return connection->tls != NULL ? tls_socket_reader : on_readable;
}
