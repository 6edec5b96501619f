/* Builds and sends HTTP responses: the common headers, bodies, JSON errors, and redirects to the
 * leader. Also maps the replica's error codes to HTTP statuses. */
#include "front/http/respond.h"

#include "base/utf8.h"
#include "document/json/text.h"
#include "document/json/writer.h"
#include "front/http/api.h"
#include "front/http/connection.h"
#include "front/http/h2o/hpack_encoder.h"
#include "front/http/preferences.h"
#include "front/rules/refusal.h"
#include "runtime/metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An error message is truncated to this length. A replica's refusal fits whole, also after an
 * introduction, because it ends with the way on. */
#define MESSAGE_BYTES_MAX (REPLICA_REFUSAL_BYTES + 64)
/* Room for the other parts of an error: its code, its outcome, and further fields. */
#define ERROR_FRAME_BYTES 512
/* Most responses have at most this many headers, so one allocation of this size is enough. */
#define FIELDS_USUAL 10

const char *respond_reason(int status)
{
    static const char *const reasons[600] = {
        [200] = "OK",
        [304] = "Not Modified",
        [307] = "Temporary Redirect",
        [400] = "Bad Request",
        [401] = "Unauthorized",
        [403] = "Forbidden",
        [404] = "Not Found",
        [405] = "Method Not Allowed",
        [406] = "Not Acceptable",
        [409] = "Conflict",
        [410] = "Gone",
        [412] = "Precondition Failed",
        [413] = "Payload Too Large",
        [415] = "Unsupported Media Type",
        [421] = "Misdirected Request",
        [422] = "Unprocessable Content",
        [429] = "Too Many Requests",
        [431] = "Request Header Fields Too Large",
        [500] = "Internal Server Error",
        [501] = "Not Implemented",
        [503] = "Service Unavailable",
        [504] = "Gateway Timeout",
        [507] = "Insufficient Storage",
    };

    return status >= 0 && status < 600 && reasons[status] != NULL ? reasons[status] : "Unknown";
}

void respond_begin(h2o_req_t *req, struct loop *loop, int status)
{
    static const enum metrics_counter classes[] = {[2] = METRIC_RESPONSES_2XX,
                                                   [3] = METRIC_RESPONSES_3XX,
                                                   [4] = METRIC_RESPONSES_4XX,
                                                   [5] = METRIC_RESPONSES_5XX};

    loop_view_renew(loop);
    metrics_add(classes[status / 100], 1);
    req->res.status = status;
    req->res.reason = respond_reason(status);
    if (req->res.headers.capacity == 0) {
        req->res.headers.entries =
            h2o_mem_alloc_pool(&req->pool, FIELDS_USUAL * sizeof(h2o_header_t));
        req->res.headers.capacity = FIELDS_USUAL;
    }
    /* Any response may contain user data. "nosniff" keeps browsers from loading the response as a
     * script, and "sandbox" keeps them from running scripts in it. */
    const h2o_header_t common[] = {
        {.name = &H2O_TOKEN_CACHE_CONTROL->buf, .value = h2o_iovec_init(H2O_STRLIT("no-store"))},
        {.name = &hpack_field_names[HPACK_FIELD_TYPE_OPTIONS],
         .value = h2o_iovec_init(H2O_STRLIT("nosniff"))},
        {.name = &hpack_field_names[HPACK_FIELD_POLICY],
         .value = h2o_iovec_init(H2O_STRLIT("sandbox"))},
        {.name = &hpack_field_names[HPACK_FIELD_TERM],
         .value = {loop->view.term, loop->view.term_len}},
        {.name = &hpack_field_names[HPACK_FIELD_LEADER],
         .value = {loop->view.leader, loop->view.leader_len}}};
    const size_t n = sizeof(common) / sizeof(common[0]);
    h2o_vector_reserve(&req->pool, &req->res.headers, req->res.headers.size + n);
    memcpy(req->res.headers.entries + req->res.headers.size, common, sizeof(common));
    /* Omit the last header, which names the leader, if no leader is known. */
    req->res.headers.size += n - (loop->view.leader_len == 0);
}

void respond_stream(h2o_req_t *req, h2o_generator_t *generator)
{
    h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("x-accel-buffering"), 0, NULL,
                          H2O_STRLIT("no"));
    h2o_start_response(req, generator);
}

static h2o_generator_t whole_body;

void respond_body(h2o_req_t *req, const char *body, size_t n, bool head)
{
    h2o_iovec_t piece = {.base = (char *)(uintptr_t)body, .len = n};

    req->res.content_length = n;
    h2o_start_response(req, &whole_body);
    h2o_send(req, &piece, head || n == 0 ? 0 : 1, H2O_SEND_STATE_FINAL);
}

/* Keeps a blob alive while a response sends it. `connection` stays valid, because libh2o frees a
 * request before it closes the connection. */
struct pin {
    struct loop_connection *connection;
    struct blob *blob;
    h2o_iovec_t pieces[]; /* Followed in memory by the copies of `before` and `after` */
};

static void pin_disposed(void *pointer)
{
    const struct pin *pin = pointer;

    pin->connection->pinned_bytes -= pin->blob->bytes;
    blob_release(pin->blob);
}

static h2o_iovec_t piece_copy(char *to, h2o_iovec_t piece)
{
    return h2o_iovec_init(memcpy(to, piece.base, piece.len), piece.len);
}

/* Sends the whole body with one h2o_send(), whatever its size. This needs little memory, because
 * HTTP/2 and tls_socket.c copy only the part that the socket accepts next. */
void respond_blob(h2o_req_t *req, struct loop *, h2o_iovec_t before, struct blob *blob,
                  h2o_iovec_t after, bool head)
{
    const size_t bytes = before.len + blob->bytes + after.len;
    const size_t pieces_bytes = (blob->n_parts + 2) * sizeof(h2o_iovec_t);
    size_t n = 0;

    if (head || bytes == 0) {
        respond_body(req, NULL, bytes, true);
        return;
    }
    struct pin *pin = h2o_mem_alloc_shared(
        &req->pool, sizeof(*pin) + pieces_bytes + before.len + after.len, pin_disposed);
    char *texts = (char *)pin->pieces + pieces_bytes;
    pin->connection = connection_of(req);
    pin->connection->pinned_bytes += blob->bytes;
    pin->blob = blob_retain(blob);
    if (before.len > 0) {
        pin->pieces[n++] = piece_copy(texts, before);
    }
    for (size_t i = 0; i < blob->n_parts; i++) {
        pin->pieces[n++] = h2o_iovec_init(blob->parts[i].bytes, blob->parts[i].n);
    }
    if (after.len > 0) {
        pin->pieces[n++] = piece_copy(texts + before.len, after);
    }
    req->res.content_length = bytes;
    h2o_start_response(req, &whole_body);
    h2o_send(req, pin->pieces, n, H2O_SEND_STATE_FINAL);
}

static bool is_head(const h2o_req_t *req)
{
    return h2o_memis(req->method.base, req->method.len, H2O_STRLIT("HEAD"));
}

/* Whether the method is GET or HEAD. An error response to such a request omits the field "outcome",
 * which says whether a write was applied. */
static bool is_read(const h2o_req_t *req)
{
    return is_head(req) || h2o_memis(req->method.base, req->method.len, H2O_STRLIT("GET"));
}

static void send_json(h2o_req_t *req, const char *text, size_t n)
{
    char *copy = h2o_mem_alloc_pool(&req->pool, n);

    memcpy(copy, text, n);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("application/json"));
    respond_body(req, copy, n, is_head(req));
}

void respond_json(h2o_req_t *req, struct loop *loop, int status, const char *text, size_t n)
{
    respond_begin(req, loop, status);
    send_json(req, text, n);
}

/* Sends `object`, and releases it. NULL means that memory ran out, and the error has `outcome`. */
static void object_send(h2o_req_t *req, struct loop *loop, int status, json_t *object, size_t flags,
                        enum respond_outcome outcome)
{
    char *text = NULL;

    if (object != NULL) {
        text = json_dumps(object, flags);
    }
    json_decref(object);
    if (text == NULL) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", outcome);
        return;
    }
    size_t n = strlen(text);
    text[n] = '\n'; /* Overwrites the terminating NUL */
    respond_json(req, loop, status, text, n + 1);
    free(text);
}

void respond_object(h2o_req_t *req, struct loop *loop, json_t *object, size_t flags)
{
    object_send(req, loop, 200, object, flags, RESPOND_OUTCOME_NONE);
}

/* Whether the request comes from a browser's EventSource. Such a client reconnects when its stream
 * ends, but never after a status other than 200. So it gets temporary errors as an event with
 * status 200. */
static bool is_event_source(const h2o_req_t *req)
{
    /* A browser is recognized by a Sec-Fetch header or by Accept-Language. The latter is needed
     * because without TLS a browser sends the Sec-Fetch headers only to localhost. */
    return is_read(req) && preferences_choose(req, "text/event-stream") &&
           (h2o_find_header_by_str(&req->headers, H2O_STRLIT("sec-fetch-mode"), -1) != -1 ||
            h2o_find_header(&req->headers, H2O_TOKEN_ACCEPT_LANGUAGE, -1) != -1);
}

static void send_error_event(h2o_req_t *req, const char *line, size_t n)
{
    const h2o_iovec_t event =
        h2o_concat(&req->pool, h2o_iovec_init(H2O_STRLIT("event: error\ndata: ")),
                   h2o_iovec_init(line, n), h2o_iovec_init(H2O_STRLIT("\n")));

    req->res.status = 200;
    req->res.reason = respond_reason(200);
    respond_header(req, &H2O_TOKEN_CONTENT_TYPE->buf, H2O_STRLIT("text/event-stream"));
    respond_body(req, event.base, event.len, is_head(req));
}

static void send_error(h2o_req_t *req, const char *code, const char *message,
                       enum respond_outcome outcome, const char *fields)
{
    static const char *const outcomes[] = {[RESPOND_OUTCOME_NONE] = "",
                                           [RESPOND_OUTCOME_NOT_APPLIED] =
                                               ",\"outcome\":\"not applied\"",
                                           [RESPOND_OUTCOME_UNKNOWN] = ",\"outcome\":\"unknown\""};
    char quoted[JSON_ESCAPE_BYTES * MESSAGE_BYTES_MAX + JSON_SLACK_BYTES];
    char text[sizeof(quoted) + ERROR_FRAME_BYTES];
    int n;

    if (is_read(req)) {
        outcome = RESPOND_OUTCOME_NONE;
    }
    /* Escape the message, because it may quote the client's input. */
    *json_text_write(quoted, message, utf8_prefix(message, strnlen(message, MESSAGE_BYTES_MAX))) =
        '\0';
    n = snprintf(text, sizeof(text), "{\"error\":{\"code\":\"%s\",\"message\":\"%s\"%s%s}}\n", code,
                 quoted, outcomes[outcome], fields);
    if ((req->res.status == 429 || req->res.status == 503) && is_event_source(req)) {
        send_error_event(req, text, (size_t)n);
    } else {
        send_json(req, text, (size_t)n);
    }
}

void respond_error_with(h2o_req_t *req, struct loop *loop, int status, const char *code,
                        const char *message, enum respond_outcome outcome, const char *fields)
{
    const struct http_api *api = loop->server->options.api;

    if (api->answer_error != NULL && api->answer_error(req, loop, status, code, message)) {
        return;
    }
    respond_begin(req, loop, status);
    if (status == 503) {
        h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("retry-after"), 0, NULL,
                              H2O_STRLIT("1"));
    }
    send_error(req, code, message, outcome, fields);
}

void respond_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                   const char *message, enum respond_outcome outcome)
{
    respond_error_with(req, loop, status, code, message, outcome, "");
}

void respond_unavailable(h2o_req_t *req, struct loop *loop, const char *code, const char *message,
                         enum respond_outcome outcome)
{
    respond_error(req, loop, 503, code, message, outcome);
}

void respond_no_room(h2o_req_t *req, struct loop *loop)
{
    respond_unavailable(req, loop, "busy", "other requests hold all the memory (buffers_bytes_max)",
                        RESPOND_OUTCOME_NOT_APPLIED);
}

void respond_no_such_path(h2o_req_t *req, struct loop *loop)
{
    respond_error(req, loop, 404, "no_such_path", "there is nothing at this path",
                  RESPOND_OUTCOME_NONE);
}

void respond_not_allowed(h2o_req_t *req, struct loop *loop, const char *allow)
{
    char message[128];

    respond_begin(req, loop, 405);
    h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("allow"), 0, NULL, allow,
                          strlen(allow));
    snprintf(message, sizeof(message), "the method is not allowed for this path: use %s", allow);
    send_error(req, "method_not_allowed", message, RESPOND_OUTCOME_NONE, "");
}

/* Whether `path` can be copied into a Location header: it has no spaces and no control characters.
 * libh2o itself refuses control characters, but accepts spaces over HTTP/2. */
static bool can_stand_in_header(h2o_iovec_t path)
{
    for (size_t i = 0; i < path.len; i++) {
        if ((unsigned char)path.base[i] <= ' ' || path.base[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

static void redirect(h2o_req_t *req, struct loop *loop, enum respond_outcome outcome)
{
    h2o_iovec_t location;

    if (!can_stand_in_header(req->input.path)) {
        respond_error(req, loop, 400, "invalid_path",
                      "the path has bytes that must be percent-encoded",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    loop_view_renew(loop);
    if (loop->view.leader_len == 0 || loop->view.role == REPLICA_LEADER) {
        respond_unavailable(req, loop, "no_leader", "no leader is known at the moment", outcome);
        return;
    }
    respond_begin(req, loop, 307);
    const char *scheme = connection_of(req)->is_encrypted ? "https://" : "http://";
    location =
        h2o_concat(&req->pool, h2o_iovec_init(scheme, strlen(scheme)),
                   h2o_iovec_init(loop->view.leader, loop->view.leader_len), req->input.path);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_LOCATION, NULL, location.base,
                   location.len);
    if (loop->server->options.forward) {
        /* The client may be unable to reach the leader's address, so tell it that this node can
         * forward. */
        h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("tierkv-forward"), 0, NULL,
                              H2O_STRLIT("true"));
    }
    send_error(req, "not_leader", "this node is not the leader", outcome, "");
}

void respond_redirect(h2o_req_t *req, struct loop *loop)
{
    redirect(req, loop, RESPOND_OUTCOME_NOT_APPLIED);
}

void respond_redirect_begun(h2o_req_t *req, struct loop *loop)
{
    redirect(req, loop, RESPOND_OUTCOME_UNKNOWN);
}

/* Responds with 507. The message says which node's disk is full, where, and how much space is
 * missing. */
static void respond_no_space(h2o_req_t *req, struct loop *loop)
{
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    respond_error(req, loop, 507, "no_space",
                  status.refusal[0] != '\0' ? status.refusal : replica_strerror(REPLICA_NO_SPACE),
                  RESPOND_OUTCOME_NOT_APPLIED);
}

const char *respond_disk_cause(h2o_req_t *req, struct loop *loop, int error)
{
    struct replica_status status;

    if (error != TIERS_IO && error != TIERS_ACCESS && error != TIERS_CORRUPT &&
        error != TIERS_BUSY) {
        return NULL;
    }
    replica_status(loop->server->options.replica, &status);
    if (status.cold_disk.state != REPLICA_COLD_WORKS) {
        return h2o_strdup(&req->pool, status.cold_disk.cause, SIZE_MAX).base;
    }
    return error == TIERS_IO       ? "a disk of this node cannot be read: input or output failed"
           : error == TIERS_ACCESS ? "a disk of this node cannot be read: permission denied"
                                   : NULL;
}

static void refusal_write(struct text *text, const char *code, const char *message,
                          const struct rule_refusal *refusal)
{
    const struct document_fault *fault = &refusal->fault;

    json_object_begin(text, NULL);
    json_object_begin(text, "error");
    json_put_string(text, "code", code);
    json_put_string(text, "message", message);
    json_put_string(text, "outcome", "not applied");
    json_put_bytes(text, "key", refusal->key, refusal->key_len);
    json_put_bytes(text, "rule", refusal->rule, strlen(refusal->rule));
    if (fault->line != 0) {
        json_put_u64(text, "line", fault->line);
    }
    if (fault->column != 0) {
        json_put_u64(text, "column", fault->column);
    }
    if (fault->has_pointer) {
        json_put_bytes(text, "pointer", fault->pointer, strlen(fault->pointer));
    }
    text_add_string(text, "}}\n");
}

/* Responds to a write that a rule (a configured constraint on keys) has refused: with 422 for an
 * invalid value, or with 429 for an exceeded quota or rate limit. */
static void respond_refusal(h2o_req_t *req, struct loop *loop, const struct rule_refusal *refusal)
{
    const struct http_api *api = loop->server->options.api;
    const int status = refusal->cause == RULE_BREAKS_FORMAT ? 422 : 429;
    const char *code = status == 422 ? "rule_violated" : "quota_exceeded";
    char message[REFUSAL_TEXT_BYTES];
    struct text text = {0};

    refusal_describe(refusal, message);
    if (refusal_is_of_request(refusal)) {
        respond_error(req, loop, 422, "checks_too_slow", message, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (refusal->cause == RULE_OVER_RATE) {
        char *seconds = h2o_mem_alloc_pool(&req->pool, JSON_NUMBER_BYTES);
        const uint64_t ms = refusal->retry_after_ms;
        const char *end = json_number_write(seconds, ms > 1000 ? (ms - 1) / 1000 + 1 : 1);
        respond_header(req, &H2O_TOKEN_RETRY_AFTER->buf, seconds, (size_t)(end - seconds));
    }
    if (api->answer_error != NULL && api->answer_error(req, loop, status, code, message)) {
        return;
    }
    refusal_write(&text, code, message, refusal);
    if (text.failed) {
        respond_error(req, loop, status, code, message, RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        respond_json(req, loop, status, text.bytes, text.n);
    }
    free(text.bytes);
}

void respond_replica_error(struct request *request, int error, bool write)
{
    const struct rule_refusal *refusal = refusal_of(request, error);

    if (refusal != NULL) {
        respond_refusal(request_take(request), request->loop, refusal);
    } else {
        respond_replica_status(request_take(request), request->loop, error, write);
    }
}

/* The response to an error of the replica. Its message is that of replica_strerror(). */
struct error_response {
    int error, status;
    const char *code;
    enum respond_outcome outcome; /* For a write */
};

/* The outcome is "not applied" even for a read, which may be the first step of a write. Responses
 * to GET and HEAD omit the field anyway. The last row is for all other errors. */
static const struct error_response error_responses[] = {
    {REPLICA_UNKNOWN, 503, "leadership_lost", RESPOND_OUTCOME_UNKNOWN},
    {REPLICA_FORGOTTEN, 503, "result_forgotten", RESPOND_OUTCOME_UNKNOWN},
    {REPLICA_STOPPED, 503, "stopped", RESPOND_OUTCOME_UNKNOWN},
    {REPLICA_CONFLICT, 409, "conflict", RESPOND_OUTCOME_NONE},
    {REPLICA_LEASE_EXISTS, 409, "lease_exists", RESPOND_OUTCOME_NONE},
    {REPLICA_INVALID, 400, "invalid", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_NO_LEASE, 404, "no_such_lease", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_REFUSED, 412, "changed", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_TOO_LARGE, 413, "too_large", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_TOO_MANY_KEYS, 413, "too_many_keys", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_BREAKS_RULE, 422, "rule_violated", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_OVER_QUOTA, 429, "quota_exceeded", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_TOO_MANY_ERASURES, 429, "too_many_erasures", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_TOO_EARLY, 501, "old_member", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_NO_HISTORY, 501, "no_history", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_TOO_MANY_IDS, 503, "too_many_ids", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_FORMING, 503, "forming", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_IMPORTING, 503, "importing", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_NO_LEADER, 503, "no_leader", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_HISTORY_FAILED, 503, "history_failed", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_BUSY, 503, "busy", RESPOND_OUTCOME_NOT_APPLIED},
    {REPLICA_SHUTDOWN, 503, "shutting_down", RESPOND_OUTCOME_NOT_APPLIED},
    {0, 503, "unavailable", RESPOND_OUTCOME_NOT_APPLIED},
};

static void respond_by_table(h2o_req_t *req, struct loop *loop, int error, bool write)
{
    const struct error_response *row = error_responses;

    while (row->error != error && row->error != 0) {
        row++;
    }
    if (error == REPLICA_TOO_MANY_ERASURES) {
        respond_header(req, &H2O_TOKEN_RETRY_AFTER->buf, H2O_STRLIT("1"));
    }
    respond_error(req, loop, row->status, row->code, replica_strerror(error),
                  row->outcome == RESPOND_OUTCOME_UNKNOWN && !write ? RESPOND_OUTCOME_NOT_APPLIED
                                                                    : row->outcome);
}

void respond_replica_status(h2o_req_t *req, struct loop *loop, int error, bool write)
{
    if (error == REPLICA_NOT_LEADER) {
        respond_redirect(req, loop);
    } else if (error == REPLICA_NO_SPACE) {
        respond_no_space(req, loop);
    } else if (error == REPLICA_COLD_DISK) {
        respond_unavailable(req, loop, "storage", respond_disk_cause(req, loop, TIERS_IO),
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else if (error == REPLICA_DAMAGED) {
        respond_error_with(req, loop, 500, "corrupt",
                           "a part of the index is damaged: see tierkv health. A single node "
                           "needs a backup, or a restart with --salvage=preview",
                           RESPOND_OUTCOME_NOT_APPLIED, RESPOND_FIELD("reason", "index"));
    } else {
        respond_by_table(req, loop, error, write);
    }
}

static json_t *names_split(const char *names)
{
    json_t *array = json_array();
    while (*names != '\0') {
        const size_t n = strcspn(names, ",");
        json_array_append_new(array, json_stringn(names, n));
        names += n + (names[n] == ',');
    }
    return array;
}

void respond_confirmed(h2o_req_t *req, struct loop *loop, json_t *object, const char *lagging)
{
    if (lagging != NULL && json_object_set_new(object, "lagging", names_split(lagging)) != 0) {
        json_decref(object);
        object = NULL;
    }
    object_send(req, loop, lagging != NULL ? 202 : 200, object, JSON_COMPACT,
                RESPOND_OUTCOME_UNKNOWN);
}
