/* The entry point of etcd's JSON gateway: finds the method for a path below /v3/, serves /version,
 * /health and single checks of the probes, and sends the server's errors in etcd's format. Runs on the event loop's thread. */
#include "api/etcd/etcd.h"

#include "api/etcd/json_endpoint.h"
#include "api/etcd/rights.h"
#include "api/etcd/websocket_streams.h"
#include "front/http/endpoint.h"
#include "front/http/h2o/guard_body.h"
#include "front/http/probe_checks.h"
#include "front/http/respond.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Routes ---- */

static bool route_fits(const char *route, const char *path, size_t length)
{
    const size_t n = strlen(route);

    return route[n - 1] == '*' ? length >= n && memcmp(path, route, n - 1) == 0
                               : h2o_memis(path, length, route, n);
}

bool etcd_has_path(const char *path, size_t length)
{
    return etcd_prefix_length(path, length) > 0 ||
           h2o_memis(path, length, H2O_STRLIT("/version")) ||
           h2o_memis(path, length, H2O_STRLIT("/health")) || probe_checks_is_single(path, length);
}

static void answer_text(h2o_req_t *req, struct loop *loop, int status, const char *text)
{
    endpoint_send(req, loop, status, "text/plain; charset=utf-8", text, strlen(text));
}

void etcd_unknown(h2o_req_t *req, struct loop *loop)
{
    answer_text(req, loop, 404, "Not Found\n");
}

static void health_answer(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t query = parts_query(req);
    const char *body;
    const int status =
        probe_checks_health(loop->server->options.replica, query.base, query.len, &body);

    answer_text(req, loop, status, body);
}

static void check_answer(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    struct text body = {0};
    const int status = probe_checks_run(loop->server->options.replica, path, length, &body);

    answer_text(req, loop, status,
                body.failed ? "" : h2o_strdup(&req->pool, body.bytes, body.n).base);
    free(body.bytes);
}

/* Serves /version. The cluster's version is the server's with the patch number set to 0. */
static void version_answer(h2o_req_t *req, struct loop *loop)
{
    const char *version = loop->server->options.etcd_version;

    endpoint_print(req, loop, 200, "{\"etcdserver\":\"%s\",\"etcdcluster\":\"%.*s.0\"}", version,
                   (int)(strrchr(version, '.') - version), version);
}

void etcd_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    size_t prefix = etcd_prefix_length(path, length);
    bool is_get = endpoint_method_is(req, "GET") || endpoint_method_is(req, "HEAD");

    if (prefix == 0) {
        if (!is_get) {
            answer_text(req, loop, 405, "Method Not Allowed\n");
        } else if (h2o_memis(path, length, H2O_STRLIT("/health"))) {
            health_answer(req, loop);
        } else if (probe_checks_is_single(path, length)) {
            check_answer(req, loop, path, length);
        } else {
            version_answer(req, loop);
        }
        return;
    }
    if (etcd_socket_accept(req, loop, path + prefix, length - prefix)) {
        return;
    }
    for (size_t i = 0; i < etcd_methods_n; i++) {
        const struct etcd_method *method = &etcd_methods[i];
        if (method->route == NULL || !route_fits(method->route, path + prefix, length - prefix)) {
            continue;
        }
        if (!endpoint_method_is(req, "POST")) {
            answer_text(req, loop, 405, "Method Not Allowed\n");
        } else {
            json_endpoint_serve(req, loop, method);
        }
        return;
    }
    etcd_unknown(req, loop);
}

/* ---- Translating the HTTP server's general errors into etcd's format ---- */

bool etcd_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                       const char *message)
{
    static const struct {
        const char *code;
        enum etcd_error error;
    } known[] = {
        {"busy", ETCD_BUSY},
        {"out_of_memory", ETCD_BUSY},
        {"timeout", ETCD_TIMEOUT},
        {"no_leader", ETCD_NO_LEADER},
        {"not_leader", ETCD_NO_LEADER},
        {"shutting_down", ETCD_STOPPED},
        {"stopped", ETCD_STOPPED},
        {"forming", ETCD_FORMING},
        {"importing", ETCD_IMPORTING},
        {"no_space", ETCD_NO_SPACE},
        {"too_large", ETCD_TOO_LARGE},
        {"too_many_watches", ETCD_BUSY},
        {"forbidden", ETCD_DENIED},
        {"too_many_logins", ETCD_LOGINS_SLOWED},
    };
    size_t length = parts_path(req).len;
    bool stream = length > 6 && memcmp(req->path.base + length - 6, "/watch", 6) == 0;

    if (!etcd_has_path(req->path.base, length)) {
        return false;
    }
    if (status == 431 || (status == 413 && guard_body_may_be_cut(req))) {
        /* Keep the native format for oversized headers and bodies. Over HTTP/1 these errors are
         * sent before any API sees the request. */
        return false;
    }
    if (strcmp(code, "unauthenticated") == 0) {
        json_endpoint_answer_refusal(
            req, loop, etcd_call_error_of_verdict(loop, caller_of(req), GRANTS_VERDICT_UNKNOWN),
            stream);
        return true;
    }
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcmp(code, known[i].code) == 0) {
            json_endpoint_answer_refusal(req, loop, known[i].error, stream);
            return true;
        }
    }
    json_endpoint_answer_error(req, loop, status < 500 ? (status == 403 ? 7 : 3) : 14, message,
                               stream);
    return true;
}
