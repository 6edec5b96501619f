/* Sends responses in Consul's format: plain-text errors, JSON bodies and X-Consul-* headers. */
#include "api/consul/answer.h"

#include "api/consul/query.h"
#include "document/json/text.h"
#include "front/http/endpoint.h"
#include "front/http/request.h"
#include "front/http/respond.h"
#include "front/loop/buffers.h"
#include "front/loop/damage.h"
#include "runtime/metrics.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Adds a response header, and keeps the letter case of `name`, which Consul's clients expect. */
static void header_add(h2o_req_t *req, const char *name, const char *value, size_t value_len)
{
    h2o_iovec_t lower = h2o_strdup(&req->pool, name, SIZE_MAX);

    h2o_strtolower(lower.base, lower.len);
    h2o_add_header_by_str(&req->pool, &req->res.headers, lower.base, lower.len, 0, name, value,
                          value_len);
}

static void number_add(h2o_req_t *req, const char *name, uint64_t number)
{
    char *text = h2o_mem_alloc_pool(&req->pool, JSON_NUMBER_BYTES);

    header_add(req, name, text, (size_t)(json_number_write(text, number) - text));
}

void answer_text(h2o_req_t *req, struct loop *loop, int status, const char *text)
{
    h2o_iovec_t copy = h2o_strdup(&req->pool, text, SIZE_MAX);

    respond_begin(req, loop, status);
    if (copy.len > 0) {
        h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                       H2O_STRLIT("text/plain; charset=utf-8"));
    }
    respond_body(req, copy.base, copy.len, endpoint_method_is(req, "HEAD"));
}

bool answer_refuse(h2o_req_t *req, struct loop *loop, int status, const char *format, ...)
{
    char text[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    answer_text(req, loop, status, text);
    return false;
}

void answer_not_allowed(h2o_req_t *req, struct loop *loop, const char *allow)
{
    h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("allow"), 0, NULL, allow,
                          strlen(allow));
    answer_refuse(req, loop, 405, "method %.*s not allowed",
                  req->method.len < 32 ? (int)req->method.len : 32, req->method.base);
}

void answer_tiers_error(h2o_req_t *req, struct loop *loop, int error)
{
    const char *cause = respond_disk_cause(req, loop, error);

    if (cause == NULL && error == TIERS_CORRUPT) {
        cause = damage_cause_text(
            damage_cause(loop->server->options.tiers, loop->server->options.replica));
    }
    metrics_add(METRIC_REFUSED_BUSY, error == TIERS_BUSY);
    answer_text(req, loop, 500, cause != NULL ? cause : tiers_strerror(error));
}

void answer_bool(struct runner *runner, bool value)
{
    const char *text = value ? "true" : "false";

    respond_json(request_take(runner->request), runner->loop, 200, text, strlen(text));
}

void answer_add_index(h2o_req_t *req, struct loop *loop, uint64_t index)
{
    /* X-Consul-LastContact is 0 on the leader, as in Consul. */
    const uint64_t age_ms =
        replica_is_leader(loop->server->options.replica) ? 0 : loop_state_age_ms(loop);

    loop_view_renew(loop);
    number_add(req, "X-Consul-Index", index > 0 ? index : 1);
    number_add(req, "X-Consul-LastContact", age_ms < UINT32_MAX ? age_ms : UINT32_MAX);
    const char *is_known = loop->view.leader_len > 0 ? "true" : "false";
    header_add(req, "X-Consul-KnownLeader", is_known, strlen(is_known));
}

void answer_add_filtered(h2o_req_t *req)
{
    header_add(req, "X-Consul-Results-Filtered-By-ACLs", H2O_STRLIT("true"));
}

static void line_begin(struct text *json, size_t depth)
{
    text_add_string(json, "\n");
    for (size_t i = 0; i < depth; i++) {
        text_add_string(json, "    ");
    }
}

/* Indents compact JSON, for ?pretty. Works on the text without parsing it, because a key's flags
 * are unsigned 64-bit numbers, which do not all fit jansson's integers. */
static void json_indent(struct text *json)
{
    struct text indented = {0};
    size_t depth = 0;

    for (size_t i = 0, n; i < json->n; i += n) {
        const char *at = json->bytes + i;
        bool opens = *at == '{' || *at == '[';
        n = opens && (at[1] == '}' || at[1] == ']') ? 2 : 1;
        if (*at == '"') {
            while (at[n] != '"') {
                n += at[n] == '\\' ? 2 : 1;
            }
            n++;
        } else if (*at == '}' || *at == ']') {
            line_begin(&indented, --depth);
        }
        text_add(&indented, at, n);
        if (*at == ':') {
            text_add_string(&indented, " ");
        } else if (*at == ',' || (opens && n == 1)) {
            depth += opens;
            line_begin(&indented, depth);
        }
    }
    line_begin(&indented, 0);
    free(json->bytes);
    *json = indented;
}

bool answer_is_pretty(const h2o_req_t *req, size_t bytes)
{
    return bytes <= CONSUL_PRETTY_BYTES_MAX && query_has(req, "pretty");
}

void answer_json(h2o_req_t *req, struct loop *loop, int status, struct text *json)
{
    if (!json->failed && answer_is_pretty(req, json->n)) {
        json_indent(json);
    }
    *endpoint_text_new(req) = *json; /* The request frees the bytes */
    if (json->failed) {
        answer_text(req, loop, 500, "out of memory");
        return;
    }
    endpoint_send(req, loop, status, ENDPOINT_JSON, json->bytes, json->n);
}

void answer_blob(h2o_req_t *req, struct loop *loop, const char *before, struct blob *blob,
                 const char *after)
{
    if (!answer_is_pretty(req, blob->bytes)) {
        endpoint_send_blob(req, loop, h2o_iovec_init(before, strlen(before)), blob,
                           h2o_iovec_init(after, strlen(after)));
        return;
    }
    struct text json = {0};
    text_add_string(&json, before);
    for (size_t i = 0; i < blob->n_parts; i++) {
        text_add(&json, blob->parts[i].bytes, blob->parts[i].n);
    }
    text_add_string(&json, after);
    answer_json(req, loop, 200, &json);
}

void answer_value(h2o_req_t *req, struct loop *loop, json_t *value)
{
    struct text json = {.bytes = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY)};

    json.failed = json.bytes == NULL;
    json.n = json.failed ? 0 : strlen(json.bytes);
    json_decref(value);
    answer_json(req, loop, 200, &json);
}

void answer_too_large(h2o_req_t *req, struct loop *loop)
{
    answer_text(req, loop, 413, "The answer is too large: read it in parts");
}
