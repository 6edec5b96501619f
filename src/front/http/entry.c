/* The handler that libh2o calls for every HTTP request. It refuses a request with an ambiguous body
 * length or header, with too many headers, beyond the connection limit, or from a forbidden origin.
 * It reserves memory for parsing a large body, and then passes the request to
 * authenticate_request().
 */
#include "front/http/entry.h"

#include "document/json/tree.h"
#include "front/http/authenticate.h"
#include "front/http/h2o/early_redirect.h"
#include "front/http/h2o/framing.h"
#include "front/http/h2o/library_errors.h"
#include "front/http/h2o/linger.h"
#include "front/http/intake.h"
#include "front/http/origin.h"
#include "front/http/parts.h"
#include "front/http/probe_checks.h"
#include "front/http/respond.h"
#include "front/http/single_headers.h"
#include "runtime/metrics.h"

#include <stdio.h>
#include <string.h>

/* The longest time from the first to the last byte of an HTTP/1 request. */
#define REQUEST_MS_MAX (24 * 60 * 60 * 1000)
/* A body below this size is parsed without a reservation in the memory budget. */
#define PARSED_FREE_BYTES 4096
/* The maximum number of headers in a request. libh2o enforces this limit only for HTTP/1, so this
 * file checks it too. The same check refuses HTTP/2 headers that have too many bytes:
 * h2o/guard_frames.c replaces them by dummy headers that exceed this number. */
#define HEADER_FIELDS_MAX 100

static void count_method(const h2o_req_t *req)
{
    static const struct {
        const char *name;
        enum metrics_counter counter;
    } methods[] = {{"GET", METRIC_REQUESTS_GET},
                   {"PUT", METRIC_REQUESTS_PUT},
                   {"POST", METRIC_REQUESTS_POST},
                   {"DELETE", METRIC_REQUESTS_DELETE}};

    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (h2o_memis(req->method.base, req->method.len, methods[i].name,
                      strlen(methods[i].name))) {
            metrics_add(methods[i].counter, 1);
            return;
        }
    }
    metrics_add(METRIC_REQUESTS_OTHER, 1);
}

/* Reduces a request target in absolute form (http://host/path), as clients send it to proxies, to
 * its path. Its host replaces the Host header (RFC 9112, 3.2.2). */
static void to_origin_form(h2o_req_t *req)
{
    const char *base = req->path.base, *authority, *end = base + req->path.len;
    size_t scheme_len = req->path.len >= 7 && h2o_lcstris(base, 7, H2O_STRLIT("http://"))    ? 7
                        : req->path.len >= 8 && h2o_lcstris(base, 8, H2O_STRLIT("https://")) ? 8
                                                                                             : 0;
    const char *path;

    if (scheme_len == 0) {
        return;
    }
    authority = base + scheme_len;
    path = memchr(authority, '/', (size_t)(end - authority));
    if (path == NULL) {
        return;
    }
    if (req->query_at != SIZE_MAX) {
        if (req->query_at < (size_t)(path - base)) {
            return;
        }
        req->query_at -= (size_t)(path - base);
    }
    req->authority = req->input.authority = h2o_iovec_init(authority, (size_t)(path - authority));
    req->path = req->input.path = h2o_iovec_init(path, (size_t)(end - path));
}

/* Whether the headers give the length of the body unambiguously. Only an HTTP/1 request with a body
 * needs the check, and its raw headers are still at the start of the socket's input. */
static bool has_unambiguous_length(const h2o_req_t *req)
{
    const h2o_socket_t *socket;

    if (req->version >= 0x200 || req->entity.base == NULL) {
        return true;
    }
    socket = req->conn->callbacks->get_socket(req->conn);
    return framing_is_plain(socket->input->bytes, socket->input->size);
}

/* Whether the request has more than HEADER_FIELDS_MAX headers. All cookies count as one header,
 * because HTTP/2 may send each cookie separately. */
static bool has_too_many_headers(const h2o_req_t *req)
{
    size_t cookies = 0;

    if (req->headers.size <= HEADER_FIELDS_MAX) {
        return false;
    }
    for (size_t i = 0; i < req->headers.size; i++) {
        cookies += req->headers.entries[i].name == &H2O_TOKEN_COOKIE->buf;
    }
    return req->headers.size - cookies + (cookies > 0) > HEADER_FIELDS_MAX;
}

static void conflict_refuse(h2o_req_t *req, struct loop *loop, h2o_iovec_t name)
{
    char message[128];

    snprintf(message, sizeof(message), "the header %.*s is given twice, with different values",
             name.len < 64 ? (int)name.len : 64, name.base);
    respond_error(req, loop, 400, "invalid_header", message, RESPOND_OUTCOME_NOT_APPLIED);
}

/* Whether the request must be refused because its connection exceeds connections_max. Health checks
 * are still served on such a connection. */
static bool is_surplus(const h2o_req_t *req, const struct loop *loop)
{
    const struct front_server *server = loop->server;
    size_t length = parts_path(req).len;

    if (atomic_load_explicit(&server->connections, memory_order_relaxed) <=
        server->options.connections_max) {
        return false;
    }
    if (probe_checks_is_livez(req->path.base, length) ||
        probe_checks_is_readyz(req->path.base, length) ||
        h2o_contains_token(H2O_STRLIT("/health,/leader,/status,/metrics"), req->path.base, length,
                           ',')) {
        return false;
    }
    return connection_of(req)->surplus;
}

/* Turns a load balancer's probe with the method OPTIONS into a GET. */
static void options_to_get(h2o_req_t *req)
{
    const size_t length = parts_path(req).len;

    if (!h2o_memis(req->method.base, req->method.len, H2O_STRLIT("OPTIONS"))) {
        return;
    }
    const char *probe = probe_checks_path_of_options(req->path.base, length);
    if (probe == NULL) {
        return;
    }
    req->method = h2o_iovec_init(H2O_STRLIT("GET"));
    if (probe != req->path.base) {
        req->path = h2o_iovec_init(probe, strlen(probe));
        req->query_at = SIZE_MAX;
    }
}

/* Continues a request that has waited for memory to parse its body. `reservation` is NULL if none
 * was granted. */
static void parser_reserved(void *, h2o_req_t *req, struct loop *loop,
                            struct reservation *reservation)
{
    if (reservation == NULL) {
        respond_no_room(req, loop);
        return;
    }
    /* The request's handler may free the request, and with it `reservation`, the memory reserved
     * for parsing the body. So release `reservation` now, and charge the same size directly to the
     * memory budget. The charge can be undone right after authenticate_request(), because handlers
     * parse the body at once and free the JSON tree. */
    const size_t bytes = reservation->bytes;
    reservation_force(loop->server, bytes);
    reservation_leave(reservation);
    authenticate_request(req, loop);
    reservation_give(loop->server, bytes);
}

static bool path_begins(const h2o_req_t *req, const char *prefix, size_t n)
{
    return req->path.len >= n && memcmp(req->path.base, prefix, n) == 0;
}

/* Handles a request with a large body. The body may have been left unread, for lack of memory or
 * because the client must go to the leader; this function then sends the error or the redirect.
 * Otherwise it passes the request on, after reserving memory for parsing the body. A body that is
 * the raw value of a key needs no such memory. */
static void handle_large_body(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t body = req->entity;

    if (intake_is_refused(req)) {
        respond_no_room(req, loop);
    } else if (early_redirect_is_due(req)) {
        respond_redirect(req, loop);
    } else if (path_begins(req, H2O_STRLIT("/key/")) || path_begins(req, H2O_STRLIT("/v1/kv/"))) {
        authenticate_request(req, loop);
    } else {
        const bool makes_tree = !path_begins(req, H2O_STRLIT("/key"));
        request_reserve(req, loop,
                        body.len + (makes_tree ? json_tree_bytes(body.base, body.len) : 0),
                        parser_reserved, NULL);
    }
}

/* Checks a request from libh2o, and passes it on or refuses it. The path is used as the client sent
 * it, without normalization: dots and double slashes are ordinary bytes of a key. */
static int on_request(h2o_handler_t *, h2o_req_t *req)
{
    struct loop *loop = container_of(req->conn->ctx, struct loop, context);

    count_method(req);
    if (req->entity.base != NULL) {
        intake_complete(req);
    }
    if (!has_unambiguous_length(req)) {
        req->http1_is_persistent = 0;
        linger_prepare(connection_of(req));
        respond_error(req, loop, 400, "bad_request",
                      "the request gives the length of its body more than once",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return 0;
    }
    if (has_too_many_headers(req)) {
        respond_error(req, loop, 431, "header_too_large",
                      "the request has more than 100 header fields, or more than 16 KiB of them",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return 0;
    }
    if (req->path.len == 0 || req->path.base[0] != '/') {
        to_origin_form(req);
    }
    const h2o_iovec_t *doubled = single_headers_conflict(req);
    if (doubled != NULL) {
        conflict_refuse(req, loop, *doubled);
        return 0;
    }
    if (is_surplus(req, loop)) {
        req->http1_is_persistent = 0;
        respond_unavailable(req, loop, "busy", "too many connections are open (connections_max)",
                            RESPOND_OUTCOME_NOT_APPLIED);
        return 0;
    }
    if (!origin_admit(req, loop)) {
        return 0;
    }
    options_to_get(req);
    if (req->entity.len < PARSED_FREE_BYTES) {
        authenticate_request(req, loop);
    } else {
        handle_large_body(req, loop);
    }
    return 0;
}

void http_configure(struct front_server *server)
{
    h2o_globalconf_t *config = &server->config;
    h2o_hostconf_t *host;
    h2o_handler_t *handler;

    h2o_config_init(config);
    config->server_name = h2o_iovec_init(H2O_STRLIT("tierkv"));
    /* Up to this limit, endpoints answer an oversized body with 413 themselves. Bytes beyond the
     * limit are not buffered. Such a request is refused by libh2o over HTTP/1, and by the endpoint
     * over HTTP/2 (guard_body.h). */
    config->max_request_entity_size = 2 * intake_body_bytes_max(server) + 65536;
    /* This timeout can be long, because server/connection_monitor.c closes idle and stalled
     * connections. */
    config->http1.req_timeout = REQUEST_MS_MAX;
    /* For a distant client, libh2o would set TCP_NOTSENT_LOWAT itself, and later remove it. That
     * would lift the limit of runtime/listeners.h. */
    config->http2.latency_optimization.min_rtt = UINT_MAX;
    config->http2.idle_timeout = front_server_keepalive_ms(server);
    /* Turn off libh2o's limit on concurrent requests, because the checks around libh2o
     * (h2o/guard.h) enforce their own. */
    config->http2.max_concurrent_requests_per_connection = SIZE_MAX;
    host = h2o_config_register_host(config, h2o_iovec_init(H2O_STRLIT("default")), 65535);
    handler = h2o_create_handler(h2o_config_register_path(host, "/", 0), sizeof(*handler));
    handler->on_req = on_request;
    library_errors_as_json(&host->fallback_path);
}
