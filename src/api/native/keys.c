/* See keys.h. value_answer.c makes the answers to GET. */
#include "api/native/keys.h"

#include "api/native/access_check.h"
#include "api/native/call.h"
#include "api/native/change.h"
#include "api/native/key_wait.h"
#include "api/native/list.h"
#include "api/native/patch.h"
#include "api/native/pointer.h"
#include "api/native/txn.h"
#include "api/native/value_answer.h"
#include "base/metrics.h"
#include "http/body.h"
#include "http/forward.h"
#include "http/h2o/guard_body.h"
#include "http/preferences.h"
#include "http/query.h"
#include "http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

__attribute__((always_inline)) inline bool method_is(const h2o_req_t *req, const char *name)
{
    return h2o_memis(req->method.base, req->method.len, name, strlen(name));
}

/* ---- GET ---- */

/* In the request's pool. */
struct past {
    struct runner runner; /* First */
    struct uri_query query;
    struct kv_bytes key;
};

static void past_found(struct runner *runner)
{
    const struct past *past = (struct past *)runner;

    if (!native_call_failed(runner, false)) {
        native_call_answer_key(runner, &past->query, past->key);
    }
}

static void past_get(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                     struct kv_bytes key)
{
    struct past *past = native_call_new(req, loop, query, sizeof(*past), past_found);

    if (past != NULL) {
        past->query = *query;
        past->key = key;
        kv_get(&past->runner.call, key, query->revision);
        runner_run(&past->runner);
    }
}

static void consistent_replied(struct request *request, const struct replica_operation *operation)
{
    metrics_observe(METRIC_CONSISTENT_READ_LATENCY, request->loop->replies_us - request->began_us);
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else if (access_check_key(request, RIGHT_READ)) {
        request_read(request);
    }
}

/* As in Consul, the leader answers if this node's state is older than the client allows. */
static bool key_is_young_enough(struct loop *loop, const struct uri_query *query)
{
    if (!query->stale_bounded) {
        return !loop_lacks_state(loop);
    }
    const uint64_t age_ms = loop_state_age_ms(loop);
    return age_ms != UINT64_MAX && age_ms <= query->stale_ms_max;
}

bool key_is_answered_here(h2o_req_t *req, struct loop *loop, struct uri_query *query)
{
    if (!replica_is_leader(loop->server->options.replica) &&
        (query->level != URI_LEVEL_STALE || !key_is_young_enough(loop, query))) {
        if (forward_confirms(req, loop)) {
            query->level = URI_LEVEL_CONSISTENT;
            return true;
        }
        respond_redirect(req, loop);
        return false;
    }
    if (query->level == URI_LEVEL_STALE) {
        struct tiers_position position;
        tiers_position_applied(loop->server->options.tiers, &position);
        value_answer_add_state(req, position.index, loop_state_age_ms(loop));
    }
    return true;
}

/* The present value of a key takes a short path, without a call. */
static void key_get(h2o_req_t *req, struct loop *loop, struct uri_query *query, const char *key,
                    size_t key_len)
{
    bool head = method_is(req, "HEAD");
    struct request *request;

    if (!caller_may(req, loop, RIGHT_READ, scope_key(key, key_len)) ||
        !key_is_answered_here(req, loop, query)) {
        return;
    }
    if (query->level == URI_LEVEL_CONSISTENT) {
        if ((request = request_new(req, loop)) != NULL) {
            value_answer_await(request, query, head, key, key_len);
            request_submit_consistent(request, consistent_replied);
        }
        return;
    }
    const struct tiers_record *record = NULL;
    const int status = request_get(loop, key, key_len, head || query->peek, &record);
    if (status != TIERS_PENDING) {
        value_answer(req, loop, query, head, key, key_len, status, record);
    } else if ((request = request_new_reading(req, loop)) != NULL) {
        value_answer_await(request, query, head, key, key_len);
    }
}

/* ---- Writes ---- */

static void submit_write(h2o_req_t *req, struct loop *loop, struct replica_operation *operation)
{
    struct request *request = request_new(req, loop);

    if (request == NULL) {
        replica_operation_free(operation);
        return;
    }
    request_submit(request, operation, change_replied);
}

bool conditions_are_refused(h2o_req_t *req, struct loop *loop)
{
    if (h2o_find_header(&req->headers, H2O_TOKEN_IF_MATCH, -1) == -1 &&
        h2o_find_header(&req->headers, H2O_TOKEN_IF_NONE_MATCH, -1) == -1 &&
        h2o_find_header(&req->headers, H2O_TOKEN_IF_UNMODIFIED_SINCE, -1) == -1) {
        return false;
    }
    respond_error(req, loop, 501, "not_implemented", "use POST /txn for conditions on several keys",
                  OUTCOME_NOT_APPLIED);
    return true;
}

/* Some clients put the character set into this header. */
static bool is_unpacked(h2o_iovec_t encoding)
{
    return encoding.len == 0 || h2o_lcstris(encoding.base, encoding.len, H2O_STRLIT("identity")) ||
           h2o_lcstris(encoding.base, encoding.len, H2O_STRLIT("utf-8"));
}

/* Whether the body is complete and not compressed. If not, the request was answered. */
static bool is_whole(h2o_req_t *req, struct loop *loop)
{
    char message[200];

    for (ssize_t i = -1;
         (i = h2o_find_header(&req->headers, H2O_TOKEN_CONTENT_ENCODING, i)) != -1;) {
        h2o_iovec_t encoding = req->headers.entries[i].value;
        if (is_unpacked(encoding)) {
            continue;
        }
        snprintf(
            message, sizeof(message),
            "Content-Encoding %.*s is not supported; send the body uncompressed, or PUT packed "
            "bytes without this header",
            encoding.len < 40 ? (int)encoding.len : 40, encoding.base);
        h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_ACCEPT_ENCODING, NULL,
                       H2O_STRLIT("identity"));
        respond_error(req, loop, 415, "unsupported_encoding", message, OUTCOME_NOT_APPLIED);
        return false;
    }
    if (h2o_find_header(&req->headers, H2O_TOKEN_CONTENT_RANGE, -1) != -1) {
        respond_error(req, loop, 400, "partial_value",
                      "a part of a value cannot be written; send all of it without Content-Range",
                      OUTCOME_NOT_APPLIED);
        return false;
    }
    return true;
}

/* Whether a PUT sends the bare value, not an HTML form. If not, the request was answered. */
static bool is_bare(h2o_req_t *req, struct loop *loop)
{
    static const char form[] = "multipart/form-data";
    ssize_t i = h2o_find_header(&req->headers, H2O_TOKEN_CONTENT_TYPE, -1);

    if (i == -1 || req->headers.entries[i].value.len < sizeof(form) - 1 ||
        !h2o_lcstris(req->headers.entries[i].value.base, sizeof(form) - 1, form,
                     sizeof(form) - 1)) {
        return true;
    }
    respond_error(req, loop, 415, "unsupported_media_type",
                  "the value is wrapped into a form; send it by itself, as curl -T FILE does",
                  OUTCOME_NOT_APPLIED);
    return false;
}

/* Redirects a write before its body is parsed. */
static bool redirected(h2o_req_t *req, struct loop *loop)
{
    loop_view_renew(loop);
    if (loop->view.role == REPLICA_LEADER || forward_wanted(req, loop)) {
        return false;
    }
    respond_redirect(req, loop);
    return true;
}

/* `setting` is the name of the setting that defines the limit. */
static void too_large(h2o_req_t *req, struct loop *loop, const char *part, uint64_t bytes_max,
                      const char *setting)
{
    char code[32], message[160];

    snprintf(code, sizeof(code), "%s_too_large", part);
    snprintf(message, sizeof(message), "the %s has %s%zu bytes; %s allows at most %" PRIu64, part,
             guard_body_at_least(req), req->entity.len, setting, bytes_max);
    respond_error(req, loop, 413, code, message, OUTCOME_NOT_APPLIED);
}

static void key_delete(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len)
{
    struct change change;

    if (change_read(req, loop, key, key_len, &change) && !redirected(req, loop)) {
        change_submit(req, loop, &change,
                      (struct kv_change){.type = KV_CHANGE_DELETE, .key = {key, key_len}});
    }
}

static void key_put(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len)
{
    struct change change;

    if (!change_read(req, loop, key, key_len, &change) || !is_whole(req, loop) ||
        !is_bare(req, loop)) {
        return;
    }

    if (req->entity.len > loop->server->options.max_value_bytes) {
        too_large(req, loop, "value", loop->server->options.max_value_bytes, "max_value_bytes");
        return;
    }
    if (!redirected(req, loop)) {
        change_submit(req, loop, &change,
                      (struct kv_change){.key = {key, key_len},
                                         .value = {req->entity.base, req->entity.len}});
    }
}

/* Some programs do not know what they send. They then name a form (curl, wget), plain text
 * (browsers) or bytes. */
static bool may_be_json(const char *type, size_t n)
{
    static const char *const types[] = {"application/json", "text/json", "text/plain",
                                        "application/x-www-form-urlencoded",
                                        "application/octet-stream"};

    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (h2o_lcstris(type, n, types[i], strlen(types[i]))) {
            return true;
        }
    }
    return n == 0 || (n > 5 && h2o_lcstris(type + n - 5, 5, H2O_STRLIT("+json")));
}

/* Whether the body may be JSON. If not, the request was answered. */
static bool type_fits(h2o_req_t *req, struct loop *loop)
{
    ssize_t i = h2o_find_header(&req->headers, H2O_TOKEN_CONTENT_TYPE, -1);
    char message[160];
    const char *type;
    size_t n = 0;

    if (i == -1) {
        return true;
    }
    type = req->headers.entries[i].value.base;
    while (n < req->headers.entries[i].value.len && type[n] != ';' && type[n] != ' ') {
        n++;
    }
    /* As a merge patch, the array of a JSON Patch (RFC 6902) would replace the document. */
    const bool merges = method_is(req, "PATCH");
    if (may_be_json(type, n) &&
        !(merges && h2o_lcstris(type, n, H2O_STRLIT("application/json-patch+json")))) {
        return true;
    }
    snprintf(message, sizeof(message),
             "the body's type is %.*s; send a JSON object (application/%sjson)",
             n < 80 ? (int)n : 80, type, merges ? "merge-patch+" : "");
    respond_error(req, loop, 415, "unsupported_media_type", message, OUTCOME_NOT_APPLIED);
    return false;
}

/* Whether this node takes a JSON body of this type and size. If not, the request was answered. */
static bool json_is_taken(h2o_req_t *req, struct loop *loop)
{
    uint64_t bytes_max = loop->server->options.max_body_bytes;

    if (!is_whole(req, loop) || !type_fits(req, loop)) {
        return false;
    }
    if (req->entity.len > bytes_max) {
        too_large(req, loop, "body", bytes_max, "max_body_bytes");
        return false;
    }
    return !redirected(req, loop);
}

static void key_patch(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len)
{
    struct change change;

    if (change_read(req, loop, key, key_len, &change) && json_is_taken(req, loop)) {
        patch_submit(req, loop, &change, (struct kv_bytes){key, key_len});
    }
}

static bool post_is_taken(h2o_req_t *req, struct loop *loop,
                          bool (*read)(h2o_req_t *, struct loop *, struct uri_query *),
                          struct uri_query *ret_query)
{
    return read(req, loop, ret_query) && !conditions_are_refused(req, loop) &&
           json_is_taken(req, loop);
}

bool txn_is_taken(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query)
{
    return post_is_taken(req, loop, query_read_txn, ret_query);
}

/* Sets all keys at once. */
static struct replica_operation *puts_operation(const struct kv_write *write,
                                                const struct body_puts *puts)
{
    if (kv_write_first(&write->origin) == 0) {
        return replica_put_new(puts->puts, puts->n);
    }
    struct kv_change *changes = malloc((puts->n + 1) * sizeof(*changes));
    if (changes == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < puts->n; i++) {
        const struct replica_put *put = &puts->puts[i];
        changes[i] = (struct kv_change){.key = {put->key, put->key_len},
                                        .value = {put->value, put->value_len}};
    }
    struct replica_operation *operation = kv_write_operation(write, changes, puts->n);
    free(changes);
    return operation;
}

static bool puts_are_permitted(h2o_req_t *req, struct loop *loop, const struct body_puts *puts)
{
    if (!identity_is_checked(loop_grants(loop), &caller_of(req)->identity)) {
        return true;
    }
    for (size_t i = 0; i < puts->n; i++) {
        const struct replica_put *put = &puts->puts[i];
        if (!caller_may(req, loop, RIGHT_WRITE, scope_key(put->key, put->key_len))) {
            return false;
        }
    }
    return true;
}

static void keys_post(h2o_req_t *req, struct loop *loop)
{
    const struct http_server_options *options = &loop->server->options;
    struct uri_query query;
    struct body_puts puts;
    struct body_error error;
    struct kv_write write = {0};

    if (!post_is_taken(req, loop, query_read_post, &query)) {
        return;
    }
    if (query.rows) {
        txn_rows_endpoint(req, loop);
        return;
    }
    if (!change_read_origin(req, loop, &write.origin)) {
        return;
    }
    if (!body_puts_parse(req->entity.base, req->entity.len, options->max_value_bytes, &puts,
                         &error)) {
        respond_error(req, loop, error.status, error.code, error.message, OUTCOME_NOT_APPLIED);
        return;
    }
    if (puts_are_permitted(req, loop, &puts)) {
        submit_write(req, loop, puts_operation(&write, &puts));
    }
    body_puts_free(&puts);
}

bool key_decode(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len,
                const char **ret_key, size_t *ret_key_len)
{
    char *key = h2o_mem_alloc_pool(&req->pool, path_len + 1);
    long key_len = uri_decode(path, path_len, key);

    if (key_len < 1 || key_len > TIERS_LONG_KEY_BYTES_MAX) {
        respond_error(req, loop, 400, "invalid_key",
                      key_len < 0    ? "the key has a malformed percent escape"
                      : key_len == 0 ? "the key is empty"
                                     : "the key is longer than 2048 bytes",
                      OUTCOME_NOT_APPLIED);
        return false;
    }
    *ret_key = key;
    *ret_key_len = (size_t)key_len;
    return true;
}

static void on_key(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    struct uri_query query;
    const char *key;
    size_t key_len;

    if (!key_decode(req, loop, path, path_len, &key, &key_len)) {
        return;
    }
    if (method_is(req, "GET") || method_is(req, "HEAD")) {
        if (pointer_is_asked(req)) {
            pointer_endpoint(req, loop, (struct kv_bytes){key, key_len});
            return;
        }
        if (!query_read_key(req, loop, &query)) {
            return;
        }
        query.raw = query.raw || preferences_choose(req, "application/octet-stream");
        if (query.revision != 0) {
            past_get(req, loop, &query, (struct kv_bytes){key, key_len});
        } else {
            key_get(req, loop, &query, key, key_len);
        }
    } else if (method_is(req, "PUT")) {
        key_put(req, loop, key, key_len);
    } else if (method_is(req, "PATCH")) {
        key_patch(req, loop, key, key_len);
    } else if (method_is(req, "DELETE")) {
        key_delete(req, loop, key, key_len);
    } else {
        respond_not_allowed(req, loop, "GET, HEAD, PUT, PATCH, DELETE");
    }
}

void key_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    if (path_len > 0 && key_wait_is_asked(req)) {
        key_wait_endpoint(req, loop, path, path_len);
    } else if (path_len == 0 && method_is(req, "POST")) {
        keys_post(req, loop);
    } else {
        on_key(req, loop, path, path_len);
    }
}

void keys_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (list_is_asked(req)) {
        list_endpoint(req, loop);
    } else if (method_is(req, "POST")) {
        keys_post(req, loop);
    } else {
        respond_not_allowed(req, loop, "GET, HEAD, POST, DELETE");
    }
}
