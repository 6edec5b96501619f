/* The endpoints /key and /key/K. They validate the request, and pass it to the file that executes
 * it. value_answer.c writes the responses to GET. */
#include "api/native/keys.h"

#include "api/native/call.h"
#include "api/native/change.h"
#include "api/native/patch.h"
#include "api/native/pointer.h"
#include "api/native/short_path.h"
#include "api/native/txn.h"
#include "api/native/watch/key_wait.h"
#include "front/http/body.h"
#include "front/http/endpoint.h"
#include "front/http/fields.h"
#include "front/http/h2o/guard_body.h"
#include "front/http/query.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- GET ---- */

/* The state of a GET for an earlier revision of a key. It is allocated in the request's memory
 * pool. */
struct past {
    struct runner runner;
    struct uri_query query;
    struct kv_bytes key;
};

static bool past_needs_value(struct kv_call *call, uint64_t revision)
{
    return value_answer_needs_value(runner_of(call)->request->req, revision);
}

static void past_found(struct runner *runner)
{
    const struct past *past = container_of(runner, struct past, runner);
    const struct tiers_record *record = runner->call.record;

    if (native_call_failed(runner, false)) {
        return;
    }
    const bool has_body =
        record != NULL && past_needs_value(&runner->call, tiers_record_meta(record)->mod_revision);
    if (runner_memory_find(runner, has_body ? value_answer_bytes(&past->query, record) : 0)) {
        native_call_answer_key(runner, &past->query, past->key);
    }
}

static void past_get(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                     struct kv_bytes key)
{
    struct past *past = native_call_new(req, loop, query, RUNNER_OWNER_BYTES(past), past_found);

    if (past != NULL) {
        past->query = *query;
        past->key = key;
        /* A plain GET asks for the value at once, and so searches the history only once. */
        const bool may_lack_body =
            endpoint_method_is(req, "HEAD") || value_answer_is_conditional(req);
        kv_get_if_needed(&past->runner.call, key, query->revision,
                         may_lack_body ? past_needs_value : NULL);
        runner_run(&past->runner);
    }
}

void key_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    struct value_asked asked;

    if (!key_decode(req, loop, path, path_len, &asked.key, &asked.key_len) ||
        !query_read_key(req, loop, &asked.query)) {
        return;
    }
    const struct kv_bytes key = {asked.key, asked.key_len};
    asked.query.raw = asked.query.raw || preferences_choose(req, "application/octet-stream");
    asked.head = endpoint_method_is(req, "HEAD");
    asked.reservation = NULL;
    if (asked.query.waits) {
        key_wait_endpoint(req, loop, &asked.query, key);
    } else if (asked.query.pointer.bytes != NULL) {
        pointer_endpoint(req, loop, &asked.query, key);
    } else if (asked.query.revision != 0) {
        past_get(req, loop, &asked.query, key);
    } else {
        short_path_get(req, loop, &asked);
    }
}

/* ---- Writes ---- */

/* Whether this value of Content-Encoding means an uncompressed body. "utf-8" is accepted, because
 * some clients wrongly put the character set into this header. */
static bool is_uncompressed(h2o_iovec_t encoding)
{
    return encoding.len == 0 || h2o_lcstris(encoding.base, encoding.len, H2O_STRLIT("identity")) ||
           h2o_lcstris(encoding.base, encoding.len, H2O_STRLIT("utf-8"));
}

/* Checks that the body is neither compressed nor partial (Content-Range). Otherwise sends an error
 * response and returns false. */
static bool body_is_whole(h2o_req_t *req, struct loop *loop)
{
    for (ssize_t i = -1;
         (i = h2o_find_header(&req->headers, H2O_TOKEN_CONTENT_ENCODING, i)) != -1;) {
        h2o_iovec_t encoding = req->headers.entries[i].value;
        if (is_uncompressed(encoding)) {
            continue;
        }
        h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_ACCEPT_ENCODING, NULL,
                       H2O_STRLIT("identity"));
        return endpoint_refuse(req, loop, 415, "unsupported_encoding",
                               "Content-Encoding %.*s is not supported; send the body "
                               "uncompressed, or PUT packed bytes without this header",
                               encoding.len < 40 ? (int)encoding.len : 40, encoding.base);
    }
    if (h2o_find_header(&req->headers, H2O_TOKEN_CONTENT_RANGE, -1) != -1) {
        return endpoint_refuse(
            req, loop, 400, "partial_value",
            "a part of a value cannot be written; send all of it without Content-Range");
    }
    return true;
}

/* Checks that the body of a PUT is the value itself, not a multipart HTML form. Otherwise sends 415
 * and returns false. */
static bool body_is_not_form(h2o_req_t *req, struct loop *loop)
{
    static const char form[] = "multipart/form-data";
    const h2o_iovec_t type = parts_header(req, "content-type");

    if (type.len < sizeof(form) - 1 ||
        !h2o_lcstris(type.base, sizeof(form) - 1, form, sizeof(form) - 1)) {
        return true;
    }
    return endpoint_refuse(
        req, loop, 415, "unsupported_media_type",
        "the value is wrapped into a form; send it by itself, as curl -T FILE does");
}

/* Checks that the body has at most `bytes_max` bytes, the value of the setting max_PART_bytes.
 * Otherwise sends 413 with `code`, and returns false. */
static bool size_fits(h2o_req_t *req, struct loop *loop, const char *code, const char *part,
                      uint64_t bytes_max)
{
    if (req->entity.len > bytes_max) {
        return endpoint_refuse(req, loop, 413, code,
                               "the %s has %s%zu bytes; max_%s_bytes allows at most %" PRIu64, part,
                               guard_body_at_least(req), req->entity.len, part, bytes_max);
    }
    return true;
}

void key_delete_endpoint(const struct write_request *write)
{
    struct change change;

    if (change_read(write, &change) && write_is_taken_here(write->req, write->loop)) {
        change_submit(write->req, write->loop, &change,
                      (struct kv_change){.type = KV_CHANGE_DELETE, .key = change.key});
    }
}

void key_put_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct change change;

    /* Each check sends its own refusal. */
    if (!change_read(write, &change) || !body_is_whole(req, loop) || !body_is_not_form(req, loop) ||
        !size_fits(req, loop, "value_too_large", "value", loop->server->options.max_value_bytes)) {
        return;
    }
    if (write_is_taken_here(req, loop)) {
        change_submit(
            req, loop, &change,
            (struct kv_change){.key = change.key, .value = {req->entity.base, req->entity.len}});
    }
}

/* Whether a body with this Content-Type may be JSON. Generic types are accepted, because many
 * clients send them by default: a form (curl, wget), plain text (browsers) or octet-stream. */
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

/* Checks that the request's Content-Type allows a JSON body. Otherwise sends 415 and returns false.
 */
static bool type_fits(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t type = parts_header(req, "content-type");
    size_t n = 0;

    while (n < type.len && type.base[n] != ';' && type.base[n] != ' ') {
        n++;
    }
    /* Refuse a JSON Patch (RFC 6902). Applied as a merge patch, its array would replace the whole
     * document. */
    const bool merges = endpoint_method_is(req, "PATCH");
    if (may_be_json(type.base, n) &&
        !(merges && h2o_lcstris(type.base, n, H2O_STRLIT("application/json-patch+json")))) {
        return true;
    }
    return endpoint_refuse(req, loop, 415, "unsupported_media_type",
                           "the body's type is %.*s; send a JSON object (application/%sjson)",
                           n < 80 ? (int)n : 80, type.base, merges ? "merge-patch+" : "");
}

bool native_json_fits(h2o_req_t *req, struct loop *loop)
{
    return body_is_whole(req, loop) && type_fits(req, loop) &&
           size_fits(req, loop, "body_too_large", "body", loop->server->options.max_body_bytes);
}

static bool json_is_taken(h2o_req_t *req, struct loop *loop)
{
    return native_json_fits(req, loop) && write_is_taken_here(req, loop);
}

void key_patch_endpoint(const struct write_request *write)
{
    struct change change;

    if (change_read(write, &change) && json_is_taken(write->req, write->loop)) {
        patch_submit(write->req, write->loop, &change, change.key);
    }
}

/* Builds one operation that sets all the keys atomically. Returns NULL on failure. */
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
    if (!grants_identity_is_checked(loop_grants(loop), &caller_of(req)->identity)) {
        return true;
    }
    for (size_t i = 0; i < puts->n; i++) {
        const struct replica_put *put = &puts->puts[i];
        if (!caller_may(req, loop, GRANTS_RIGHT_WRITE, grants_scope_key(put->key, put->key_len))) {
            return false;
        }
    }
    return true;
}

void keys_post_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    const struct front_server_options *options = &loop->server->options;
    struct body_puts puts;
    struct body_error error;

    if (!json_is_taken(req, loop)) {
        return;
    }
    if (write->query.rows) {
        txn_rows_endpoint(write);
        return;
    }
    if (!body_puts_parse(req->entity.base, req->entity.len, options->max_value_bytes, &puts,
                         &error)) {
        fields_refuse(req, loop, &error);
        return;
    }
    if (puts_are_permitted(req, loop, &puts)) {
        short_path_write(req, loop,
                         puts_operation(&(struct kv_write){.origin = write->origin}, &puts),
                         SHORT_PATH_NO_FENCE);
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
                      key_len < 0    ? "the key has a malformed percent escape: send % as %25"
                      : key_len == 0 ? "the key is empty"
                                     : "the key is longer than 2048 bytes",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return false;
    }
    *ret_key = key;
    *ret_key_len = (size_t)key_len;
    return true;
}
