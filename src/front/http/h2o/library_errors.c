/* Converts the error responses that libh2o generates itself from plain text to JSON.
 *
 * libh2o refuses some requests before a handler sees them: a body that is far too large or
 * malformed, an unknown Expect header, a header with forbidden bytes. An output filter replaces the
 * body of these responses.
 *
 * If libh2o cannot parse a request at all, no filter runs: the library writes a fixed text to the
 * socket. So this file overrides h2o_socket_write(), and replaces that text there. The override has
 * two more jobs. It replaces "100 Continue" by a redirect for some clients (early_redirect.h), and
 * it passes the writes of TLS connections to tls_socket_write().
 */
#include "front/http/h2o/library_errors.h"

#include "front/http/connection.h"
#include "front/http/h2o/early_redirect.h"
#include "front/http/h2o/linger.h"
#include "front/http/h2o/malformed.h"
#include "front/loop/loop.h"
#include "front/loop/tls_socket.h"
#include "runtime/metrics.h"

#include <dlfcn.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TOO_LARGE_TEXT_BYTES 320

struct replaced_body {
    h2o_ostream_t super;
    h2o_iovec_t text;
};

/* Returns the JSON body for status 413. The message names both size limits, because it is not known
 * yet whether the request body is a single value or a JSON object. */
static h2o_iovec_t too_large_text(h2o_req_t *req)
{
    const struct loop *loop = container_of(req->conn->ctx, struct loop, context);
    const struct front_server_options *options = &loop->server->options;
    char *text = h2o_mem_alloc_pool(&req->pool, TOO_LARGE_TEXT_BYTES);
    int n = snprintf(text, TOO_LARGE_TEXT_BYTES,
                     "{\"error\":{\"code\":\"body_too_large\",\"message\":\"the body is too large: "
                     "max_value_bytes allows %" PRIu64 " bytes for the value of a PUT, "
                     "max_body_bytes %" PRIu64 " for the body of a POST\","
                     "\"outcome\":\"not applied\"}}\n",
                     options->max_value_bytes, options->max_body_bytes);

    return h2o_iovec_init(text, (size_t)n);
}

static h2o_iovec_t text_of(h2o_req_t *req)
{
    switch (req->res.status) {
    case 413:
        return too_large_text(req);
    case 417:
        return h2o_iovec_init(H2O_STRLIT("{\"error\":{\"code\":\"unknown_expectation\",\"message\":"
                                         "\"only 100-continue can be expected\","
                                         "\"outcome\":\"not applied\"}}\n"));
    default:
        return h2o_iovec_init(H2O_STRLIT("{\"error\":{\"code\":\"bad_request\",\"message\":"
                                         "\"the request is malformed\","
                                         "\"outcome\":\"not applied\"}}\n"));
    }
}

/* Sends the JSON text instead of libh2o's error body, which always arrives in a single call. */
static void send_replaced(h2o_ostream_t *stream, h2o_req_t *req, h2o_iovec_t *, size_t n_pieces,
                          h2o_send_state_t state)
{
    struct replaced_body *body = container_of(stream, struct replaced_body, super);

    h2o_ostream_send_next(stream, req, &body->text, n_pieces > 0 ? 1 : 0, state);
}

static void on_setup(h2o_filter_t *, h2o_req_t *req, h2o_ostream_t **slot)
{
    if (req->res.status >= 400) {
        struct replaced_body *body = (void *)h2o_add_ostream(req, sizeof(*body), slot);
        body->super.do_send = send_replaced;
        body->text = text_of(req);
        req->res.content_length = body->text.len;
        h2o_set_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE,
                       H2O_STRLIT("application/json"), 1);
        metrics_add(METRIC_RESPONSES_4XX, 1);
        if (req->version < 0x200 && !req->http1_is_persistent) {
            linger_prepare(connection_of(req));
        }
        slot = &body->super.next;
    }
    h2o_setup_next_ostream(req, slot);
}

void library_errors_as_json(h2o_pathconf_t *path)
{
    h2o_filter_t *filter = h2o_create_filter(path, sizeof(*filter));

    filter->on_setup_ostream = on_setup;
}

/* ---- Requests that cannot be parsed ---- */

typedef void (*write_function)(h2o_socket_t *, h2o_iovec_t *, size_t, h2o_socket_cb);

/* The start of libh2o's response to a request that it cannot parse. No other response begins like
 * this and is written as a single buffer. */
static const char plain_refusal[] = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain";
static const char continue_response[] = "HTTP/1.1 100 Continue";

static bool pieces_begin_with(const h2o_iovec_t *pieces, size_t n, const char *start)
{
    size_t length = strlen(start);

    return n == 1 && pieces->len >= length && memcmp(pieces->base, start, length) == 0;
}

/* Writes to the socket with libh2o's original h2o_socket_write(). On a TLS connection,
 * tls_socket_write() sends the bytes, and an empty write makes libh2o schedule the callback. */
static void socket_write(h2o_socket_t *socket, h2o_iovec_t *pieces, size_t n,
                         h2o_socket_cb on_written)
{
    static _Atomic(write_function) original;
    write_function write = original;
    struct tls_socket *tls = tls_socket_of(socket);

    if (write == NULL) {
        write = (write_function)dlsym(RTLD_NEXT, "h2o_socket_write");
        original = write;
    }
    if (tls == NULL) {
        write(socket, pieces, n, on_written);
        return;
    }
    const h2o_socket_cb on_over = tls_socket_write(tls, pieces, n, on_written);
    if (on_over != NULL) {
        write(socket, pieces, 0, on_over);
    }
}

#pragma GCC visibility push(default)

/* Overrides the function of libh2o, to intercept "100 Continue" and the plain-text 400 response.
 * The parameter names match libh2o's declaration. */
void h2o_socket_write(h2o_socket_t *sock, h2o_iovec_t *bufs, size_t bufcnt, h2o_socket_cb cb)
{
    const char *answer;
    h2o_iovec_t piece;

    if (pieces_begin_with(bufs, bufcnt, continue_response) && early_redirect_send(sock)) {
        return;
    }
    if (!pieces_begin_with(bufs, bufcnt, plain_refusal)) {
        socket_write(sock, bufs, bufcnt, cb);
        return;
    }
    metrics_add(METRIC_RESPONSES_4XX, 1);
    linger_prepare(sock->on_close.data);
    answer =
        malformed_answer(sock->input->bytes, sock->input->size, H2O_MAX_REQLEN, H2O_MAX_HEADERS);
    piece = h2o_iovec_init(answer, strlen(answer));
    socket_write(sock, &piece, 1, cb);
}

#pragma GCC visibility pop
