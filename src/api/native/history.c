/* See history.h. Runs on the loop's thread.
 *
 * The replica's history finds the versions, on a thread of its own. If the key was last changed
 * before the history begins, the engine has the newest one.
 *
 * libh2o asks for as many bytes as it can send, and they are written straight into its buffer. So a
 * client takes only as much of the loop's time as it reads bytes.
 *
 * Failure: 501 if this node keeps no history, 503 if it cannot be read. */
#include "api/native/history.h"

#include "api/native/access_check.h"
#include "api/native/history_text.h"
#include "api/native/keys.h"
#include "api/native/value_answer.h"
#include "http/query.h"
#include "http/respond.h"
#include "json/stream.h"
#include "json/writer.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPEATS_MAX      8
#define VALUES_BYTES_MAX (4u << 20)

/* The request's `own`. */
struct asked {
    struct uri_query query;
    struct answer *answer;
    unsigned repeats; /* Of the question to the history */
};

static struct asked *asked_of(const struct request *request)
{
    return request->own;
}

/* Lives in the request's pool. Its parts are the key, the versions and the end. */
struct answer {
    h2o_generator_t generator;
    const char *key;
    size_t key_len;
    bool with_values;
    struct history_versions found;
    const struct tiers_record *record; /* Not NULL: it has the value of the first version */

    size_t part; /* The one in `stream` */
    bool *is_base64;
    struct json_stream stream;
    struct text head; /* Of the stream */
    size_t left;      /* Bytes of the whole answer still to come */
};

static void answer_disposed(void *pointer)
{
    struct answer *answer = pointer;

    free(answer->head.bytes);
    if (answer->record != NULL) {
        answer->found.versions[0].value = NULL;
        tiers_record_release(answer->record);
    }
    history_versions_free(&answer->found);
}

static struct answer *answer_new(struct request *request)
{
    struct answer *answer =
        h2o_mem_alloc_shared(&request->req->pool, sizeof(*answer), answer_disposed);

    memset(answer, 0, sizeof(*answer));
    answer->key = request->key;
    answer->key_len = request->key_len;
    answer->with_values = asked_of(request)->query.values;
    return answer;
}

/* ---- JSON ---- */

/* Writes a version up to its value. */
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
    history_text_origin(text, version->time_ms, &version->origin);
    text_add(text, numbers, (size_t)(row_numbers_write(numbers, &row) - numbers));
    if (version->deleted) {
        json_put_bool(text, "deleted", true);
    }
}

/* Makes the stream of a part. */
static void part_open(struct answer *answer, size_t part)
{
    const struct history_versions *found = &answer->found;
    struct text *head = &answer->head;
    const char *value = "", *tail = "}\n";
    size_t value_len = 0;

    head->n = 0;
    if (part == 0) {
        json_object_begin(head, NULL);
        json_put_raw(head, answer->is_base64[part] ? "key_base64" : "key", "\"", 1);
        value = answer->key;
        value_len = answer->key_len;
        tail = "\",\"versions\":[";
    } else if (part <= found->n) {
        const struct history_version *version = &found->versions[part - 1];
        version_write(head, version);
        tail = part < found->n ? "}," : "}";
        if (answer->with_values && !version->deleted) {
            json_put_raw(head, answer->is_base64[part] ? "value_base64" : "value", "\"", 1);
            value = version->value;
            value_len = version->value_len;
            tail = part < found->n ? "\"}," : "\"}";
        }
    } else {
        json_array_end(head);
        history_text_reach(head, found->more ? found->versions[found->n - 1].revision : 0,
                           found->oldest, found->oldest_ms);
    }
    answer->part = part;
    json_stream_open(&answer->stream, head->bytes, head->n, value, value_len, tail);
}

/* Measures all parts, and notes which must be written in base64. Afterwards `head` has room for each
 * of them, or has failed. */
static void answer_measure(struct answer *answer, h2o_mem_pool_t *pool)
{
    size_t n = answer->found.n + 2;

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

/* Called when libh2o has room for more. Its buffer for HTTP/1.1 may end with the answer, although it
 * names more room: nothing may be written beyond. */
static h2o_send_state_t answer_pull(h2o_generator_t *generator, h2o_req_t *req, h2o_iovec_t *buffer)
{
    struct answer *answer = H2O_STRUCT_FROM_MEMBER(struct answer, generator, generator);
    size_t room = buffer->len < answer->left ? buffer->len : answer->left, done = 0;

    (void)req;
    while (done < room) {
        if (answer->stream.left == 0) {
            part_open(answer, answer->part + 1);
        }
        size_t n = json_stream_read(&answer->stream, buffer->base + done, room - done);
        done += n;
        answer->left -= n;
    }
    buffer->len = done;
    return answer->left > 0 ? H2O_SEND_STATE_IN_PROGRESS : H2O_SEND_STATE_FINAL;
}

static void answer_send(struct request *request, struct answer *answer)
{
    struct loop *loop = request->loop;
    bool head = method_is(request->req, "HEAD");
    h2o_req_t *req = request_take(request);

    answer_measure(answer, &req->pool);
    if (answer->head.failed) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", OUTCOME_NONE);
        return;
    }
    if (!head && !value_answer_admit(req, loop, answer->left)) {
        return;
    }
    respond_begin(req, loop, 200);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("application/json"));
    if (head) {
        respond_body(req, NULL, answer->left, true);
        return;
    }
    req->res.content_length = answer->left;
    h2o_start_response(req, &answer->generator);
    assert(req->_ostr_top->start_pull != NULL); /* No filter changes the answer */
    req->_ostr_top->start_pull(req->_ostr_top, answer_pull);
}

/* ---- The engine's version ---- */

static void not_found(struct request *request)
{
    char text[160];
    struct loop *loop = request->loop;
    int n = snprintf(text, sizeof(text),
                     "{\"error\":{\"code\":\"not_found\",\"message\":\"no such key\"},"
                     "\"oldest\":%" PRIu64 "}\n",
                     asked_of(request)->answer->found.oldest);

    respond_json(request_take(request), loop, 404, text, (size_t)n);
}

/* Puts the engine's version before the others, within the limit. False: out of memory. */
static bool present_add(struct answer *answer, const struct tiers_record *record, size_t n_max)
{
    struct history_versions *found = &answer->found;
    struct history_version *versions = malloc((found->n + 1) * sizeof(*versions));
    const struct tiers_meta *meta = tiers_record_meta(record);

    if (versions == NULL) {
        return false;
    }
    if (found->n == n_max) {
        free(found->versions[--found->n].value);
        found->more = true;
    }
    for (size_t i = 0; i < found->n; i++) {
        versions[i + 1] = found->versions[i];
    }
    versions[0] = (struct history_version){.revision = meta->mod_revision,
                                           .created = meta->create_revision,
                                           .version = meta->version,
                                           .flags = meta->flags,
                                           .expires_ms = meta->expires_ms,
                                           .value_len = record->value_len,
                                           .value = (void *)(uintptr_t)tiers_record_value(record)};
    if (record->has_claims) {
        versions[0].claims = *tiers_record_claims(record);
    }
    free(found->versions);
    found->versions = versions;
    found->n++;
    tiers_record_retain(record);
    answer->record = record;
    return true;
}

static size_t limit_of(const struct uri_query *query)
{
    return query->limit != 0 ? query->limit : HISTORY_LIMIT_DEFAULT;
}

static void history_ask(struct request *request);

/* A later page may be empty: its versions may have left the history since the one before.
 *
 * Unless the engine's version is older than the history, the key may have changed since the history answered. Then
 * neither has the versions in between, so the history is asked again. */
static void record_replied(struct request *request, int status, const struct tiers_record *record)
{
    const struct uri_query *query = &asked_of(request)->query;
    struct answer *answer = asked_of(request)->answer;
    struct loop *loop = request->loop;
    const uint64_t revision = status == 0 ? tiers_record_meta(record)->mod_revision : 0;
    const bool is_listed =
        revision > (answer->found.n > 0 ? answer->found.versions[0].revision : 0) &&
        (query->before == 0 || revision < query->before);

    if (status != 0 && status != TIERS_NOT_FOUND) {
        value_answer_error(request_take(request), loop, status);
    } else if ((status != 0 || revision >= answer->found.oldest) &&
               asked_of(request)->repeats++ < (is_listed ? REPEATS_MAX : 1)) {
        history_versions_free(&answer->found);
        history_ask(request);
    } else if (status != 0 && query->before == 0 && answer->found.n == 0) {
        not_found(request);
    } else if (is_listed && !present_add(answer, record, limit_of(query))) {
        respond_unavailable(request_take(request), loop, "out_of_memory", "out of memory",
                            OUTCOME_NONE);
    } else {
        answer_send(request, answer);
    }
    if (status == 0) {
        tiers_record_release(record);
    }
}

/* ---- The history's versions ---- */

static void history_replied(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
        return;
    }
    if (!access_check_key(request, RIGHT_READ)) {
        return;
    }
    struct answer *answer = asked_of(request)->answer = answer_new(request);
    answer->found = operation->history->versions;
    operation->history->versions = (struct history_versions){0};
    if (answer->found.n > 0 && !answer->found.may_lack_newest) {
        answer_send(request, answer);
        return;
    }
    request->peeks = true;
    request->read_replied = record_replied;
    request_read(request);
}

static void history_ask(struct request *request)
{
    const struct uri_query *query = &asked_of(request)->query;
    struct replica_operation *operation = replica_history_new(
        request->key, request->key_len, query->before != 0 ? query->before : UINT64_MAX,
        limit_of(query), query->values ? VALUES_BYTES_MAX : 0);

    if (operation != NULL) {
        operation->history->gaps = true;
    }
    request_submit(request, operation, history_replied);
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else {
        history_ask(request);
    }
}

void history_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    struct uri_query query;
    struct request *request;
    const char *key;
    size_t key_len;

    if (!query_read_history(req, loop, &query) ||
        !key_decode(req, loop, path, path_len, &key, &key_len) ||
        !caller_may(req, loop, RIGHT_READ, scope_key(key, key_len)) ||
        !key_is_answered_here(req, loop, &query)) {
        return;
    }
    request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    request->own = h2o_mem_alloc_pool(&req->pool, sizeof(struct asked));
    *asked_of(request) = (struct asked){.query = query};
    request->key = key;
    request->key_len = key_len;
    if (query.level == URI_LEVEL_CONSISTENT) {
        request_submit_consistent(request, confirmed);
    } else {
        history_ask(request);
    }
}
