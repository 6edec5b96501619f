/* Serves GET /history/K: reads a key's versions with kv_versions(), and sends them as JSON. Runs on
 * the loop's thread.
 *
 * libh2o asks for as many bytes as it can send, and the JSON is encoded straight into its buffer.
 * So the loop spends time on a response only as fast as the client reads it.
 *
 * Failure: 501 if this node keeps no history, 503 if the history cannot be read.
 */
#include "api/native/history.h"

#include "api/native/call.h"
#include "api/native/history_text.h"
#include "api/native/keys.h"
#include "api/native/value_answer.h"
#include "core/kv/versions.h"
#include "document/json/stream.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/query.h"
#include "front/http/respond.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A response that is encoded part by part: first the key, then each version, then the closing
 * fields. It is allocated in the request's memory pool. */
struct answer {
    h2o_generator_t generator;
    struct kv_versions versions;
    bool lacks_values; /* A HEAD asks for values, which are not read */

    size_t part; /* Index of the part that `stream` is encoding */
    bool *is_base64;
    struct json_stream stream;
    struct text head; /* The JSON text that precedes the current part's key or value */
    size_t left;      /* Bytes of the whole response still to be sent */
};

static void answer_disposed(void *pointer)
{
    struct answer *answer = pointer;

    free(answer->head.bytes);
    history_versions_free(&answer->versions.found);
}

/* ---- Encoding the response as JSON, and sending it ---- */

/* Opens the JSON object of a version, and writes its metadata. The caller adds the value. */
static void version_write(struct text *text, const struct history_version *version)
{
    const struct kv_row row = {.create_revision = version->created,
                               .version = version->version,
                               .flags = version->flags,
                               .expires_ms = version->expires_ms,
                               .claims = version->claims};
    char numbers[ROW_NUMBERS_BYTES];

    json_object_begin(text, NULL);
    json_put_u64(text, "revision", version->revision);
    history_text_origin(text, version->time_ms, &version->authorship);
    text_add(text, numbers, (size_t)(row_numbers_write(numbers, &row) - numbers));
    if (version->deleted) {
        json_put_bool(text, "deleted", true);
    }
}

/* Sets up answer->stream to encode one part of the response. Part 0 is the key, parts 1 to n are
 * the versions, and the last part has the closing fields. */
static void part_open(struct answer *answer, size_t part)
{
    const struct history_versions *found = &answer->versions.found;
    struct text *head = &answer->head;
    const char *value = "", *tail = "}\n";
    size_t value_len = 0;

    head->n = 0;
    if (part == 0) {
        json_object_begin(head, NULL);
        json_put_raw(head, answer->is_base64[part] ? "key_base64" : "key", "\"", 1);
        value = answer->versions.key.at;
        value_len = answer->versions.key.n;
        tail = "\",\"versions\":[";
    } else if (part <= found->n) {
        const struct history_version *version = &found->versions[part - 1];
        version_write(head, version);
        tail = part < found->n ? "}," : "}";
        if (!version->deleted && version->revision < answer->versions.secret_before) {
            json_put_bool(head, "secret", true);
        } else if (answer->versions.values && !version->deleted) {
            json_put_raw(head, answer->is_base64[part] ? "value_base64" : "value", "\"", 1);
            value = version->value;
            value_len = version->value_len;
            tail = part < found->n ? "\"}," : "\"}";
        }
    } else {
        json_array_end(head);
        if (answer->versions.lacks_delete) {
            json_put_bool(head, "deleted", true);
        }
        history_text_reach(head, answer->versions.next, found->oldest, found->oldest_ms);
    }
    answer->part = part;
    json_stream_open(&answer->stream, head->bytes, head->n, value, value_len, tail);
}

/* Computes the response's length, and notes which parts need base64. Afterwards the buffer
 * answer->head is large enough for every part, or its `failed` flag is set. */
static void answer_measure(struct answer *answer, h2o_mem_pool_t *pool)
{
    size_t n = answer->versions.found.n + 2;

    answer->is_base64 = h2o_mem_alloc_pool(pool, n * sizeof(*answer->is_base64));
    memset(answer->is_base64, 0, n * sizeof(*answer->is_base64));
    for (size_t part = 0; part < n; part++) {
        part_open(answer, part);
        if (answer->stream.is_base64) {
            answer->is_base64[part] = true;
            part_open(answer, part);
        }
        answer->left += answer->stream.left;
    }
    part_open(answer, 0);
}

/* Fills libh2o's buffer with the next bytes of the response. With HTTP/1.1 the buffer may be only
 * as long as the response, although buffer->len says more. So nothing may be written beyond the
 * response's end. */
static h2o_send_state_t answer_pull(h2o_generator_t *generator, h2o_req_t *, h2o_iovec_t *buffer)
{
    struct answer *answer = container_of(generator, struct answer, generator);
    size_t capacity = buffer->len < answer->left ? buffer->len : answer->left, done = 0;

    while (done < capacity) {
        if (answer->stream.left == 0) {
            part_open(answer, answer->part + 1);
        }
        size_t n = json_stream_read(&answer->stream, buffer->base + done, capacity - done);
        done += n;
        answer->left -= n;
    }
    buffer->len = done;
    return answer->left > 0 ? H2O_SEND_STATE_IN_PROGRESS : H2O_SEND_STATE_FINAL;
}

/* Used when the memory budget has no room for the response. Frees the versions that were read, so
 * that the request does not hold them while it waits for memory. Prepares the request to read them
 * again afterwards. */
static void answer_rewind(struct runner *runner, struct answer *answer)
{
    struct kv_versions *versions = &answer->versions;

    history_versions_free(&versions->found);
    *versions = (struct kv_versions){.key = versions->key,
                                     .before = versions->before,
                                     .limit = versions->limit,
                                     .author = versions->author,
                                     .values = versions->values};
    answer->left = 0;
    kv_versions(&runner->call, versions);
}

static void answer_send(struct runner *runner, struct answer *answer)
{
    struct loop *loop = runner->loop;
    h2o_req_t *req = runner->request->req;
    bool head = endpoint_method_is(req, "HEAD");

    answer_measure(answer, &req->pool);
    if (!head && !runner_answer_admit(runner, answer->left)) {
        answer_rewind(runner, answer);
        return;
    }
    (void)request_take(runner->request);
    if (answer->head.failed) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", RESPOND_OUTCOME_NONE);
        return;
    }
    endpoint_begin(req, loop, 200, ENDPOINT_JSON);
    if (head) {
        respond_body(req, NULL, answer->left, true);
        return;
    }
    req->res.content_length = answer->left;
    h2o_start_response(req, &answer->generator);
    /* No output filter is installed, so libh2o can pull the body. */
    assert(req->_ostr_top->start_pull != NULL);
    req->_ostr_top->start_pull(req->_ostr_top, answer_pull);
}

/* ---- Starting the read of the versions, and handling its result ---- */

/* Sends the versions that were found, or 404 if the key has none. A page may be empty, because its versions are of other authors, or because the history has dropped them since the previous page. */
static void done(struct runner *runner)
{
    struct kv_versions *versions = runner->call.context;
    struct answer *answer = container_of(versions, struct answer, versions);
    const bool is_found = versions->is_known || versions->before != 0;

    if (native_call_failed(runner, false)) {
        return;
    }
    if (is_found && answer->lacks_values) {
        native_call_answer_headers(runner);
        return;
    }
    kv_call_answered(&runner->call);
    if (is_found) {
        answer_send(runner, answer);
        return;
    }
    endpoint_print(request_take(runner->request), runner->loop, 404,
                   "{\"error\":{\"code\":\"not_found\",\"message\":\"no such key\"},"
                   "\"oldest\":%" PRIu64 "}\n",
                   versions->found.oldest);
}

void history_versions_serve(h2o_req_t *req, struct loop *loop, struct kv_bytes key,
                            const struct uri_query *query)
{
    struct runner *runner = native_call_new(req, loop, query, sizeof(*runner), done);

    if (runner == NULL) {
        return;
    }
    struct answer *answer = h2o_mem_alloc_shared(&req->pool, sizeof(*answer), answer_disposed);
    const bool is_head = endpoint_method_is(req, "HEAD");
    *answer = (struct answer){
        .versions = {.key = key,
                     .before = query->before,
                     .limit = query->limit != 0 ? query->limit : HISTORY_LIMIT_DEFAULT,
                     .author = {query->author.bytes, query->author.n},
                     .values = query->values && !is_head},
        .lacks_values = query->values && is_head};
    kv_versions(&runner->call, &answer->versions);
    runner_run(runner);
}

void history_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    struct uri_query query;
    struct kv_bytes key;

    if (query_read_history(req, loop, &query) &&
        key_decode(req, loop, path, path_len, &key.at, &key.n)) {
        history_versions_serve(req, loop, key, &query);
    }
}
