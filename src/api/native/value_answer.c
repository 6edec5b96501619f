/* Sends the response to GET and HEAD /key/K, as JSON or as raw bytes. Runs on the loop's thread.
 *
 * A small value is sent at once, without an allocation outside the request's pool. A raw value is
 * sent straight from the record's memory. A hook in the pool keeps the record until the response
 * has been sent.
 *
 * A large value takes time to encode as JSON. So the encoding begins only after the event loop has
 * read all input of this iteration. If the client has cancelled the request by then, no work is
 * done. Then libh2o asks for as many bytes as it can send, and they are encoded straight into its
 * buffer. So the loop spends time on a response only as fast as the client reads it, and no other
 * client waits for a whole response.
 *
 * If a large response does not fit into the memory budget, the record is released. The request
 * waits for memory, and then reads the key again.
 */
#include "api/native/value_answer.h"

#include "api/native/keys.h"
#include "api/native/short_path.h"
#include "document/json/stream.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/loop/buffers.h"
#include "front/loop/damage.h"
#include "runtime/metrics.h"
#include "tiers/description.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Response headers ---- */

static void add_number(h2o_req_t *req, const char *name, size_t name_len, uint64_t number)
{
    char *text = h2o_mem_alloc_pool(&req->pool, JSON_NUMBER_BYTES);

    h2o_add_header_by_str(&req->pool, &req->res.headers, name, name_len, 0, NULL, text,
                          (size_t)(json_number_write(text, number) - text));
}

#define ETAG_BYTES (JSON_NUMBER_BYTES + 2)

void value_answer_add_etag(h2o_req_t *req, uint64_t revision)
{
    char *text = h2o_mem_alloc_pool(&req->pool, ETAG_BYTES);

    text[0] = '"';
    char *end = json_number_write(text + 1, revision);
    *end = '"';
    respond_header(req, &H2O_TOKEN_ETAG->buf, text, (size_t)(end + 1 - text));
}

void value_answer_add_state(h2o_req_t *req, uint64_t index, uint64_t age_ms)
{
    add_number(req, H2O_STRLIT("tierkv-applied-index"), index);
    if (age_ms != UINT64_MAX) {
        add_number(req, H2O_STRLIT("tierkv-last-contact-ms"), age_ms);
    }
}

static void untyped_begin(h2o_req_t *req, struct loop *loop, const struct tiers_record *record)
{
    respond_begin(req, loop, req->res.status == 304 ? 304 : 200);
    value_answer_add_etag(req, tiers_record_meta(record)->mod_revision);
}

static void answer_begin(h2o_req_t *req, struct loop *loop, const struct tiers_record *record,
                         const char *type, size_t type_len)
{
    untyped_begin(req, loop, record);
    respond_header(req, &H2O_TOKEN_CONTENT_TYPE->buf, type, type_len);
}

/* ---- Raw values ---- */

size_t value_answer_bytes(const struct uri_query *query, const struct tiers_record *record)
{
    size_t bytes;

    if (query->raw && !query->meta) {
        return record->value_len;
    }
    if (!json_text_measure(tiers_record_value(record), record->value_len, &bytes)) {
        return (size_t)record->value_len / 3 * 4;
    }
    return bytes;
}

/* Charges a response of this size to the memory budget. If it does not fit, releases the record and
 * returns false. The request then waits for memory and reads the key again, or is refused. */
static bool answer_charge(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                          const struct tiers_record *record, size_t bytes)
{
    if (asked->reservation != NULL) {
        buffers_count(loop, asked->head ? 0 : bytes);
        reservation_leave(asked->reservation);
        return true;
    }
    if (asked->head || bytes < BUFFERS_LARGE_BYTES || buffers_admit(loop, bytes)) {
        return true;
    }
    tiers_record_release(record);
    /* A read of an earlier revision has reserved its memory already, and never gets here. */
    assert(asked->query.revision == 0);
    request_reserve(req, loop, bytes, short_path_get_again,
                    memcpy(h2o_mem_alloc_pool(&req->pool, sizeof(*asked)), asked, sizeof(*asked)));
    return false;
}

static void send_raw(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                     const struct tiers_record *record)
{
    if (answer_charge(req, loop, asked, record, record->value_len)) {
        endpoint_record_keep(req, record);
        answer_begin(req, loop, record, H2O_STRLIT("application/octet-stream"));
        respond_body(req, tiers_record_value(record), record->value_len, asked->head);
    }
}

/* ---- Sending a value as JSON ---- */

/* Sets up the stream that encodes {"K":"value"}. Returns false if the key or the value is not
 * UTF-8. Any encoding of such bytes would look like the response for some text. */
static bool open_stream(h2o_req_t *req, const struct value_asked *asked,
                        const struct tiers_record *record, struct json_stream *ret_stream)
{
    size_t size = 0;

    if (!json_text_measure(asked->key, asked->key_len, &size)) {
        return false;
    }
    char *text = h2o_mem_alloc_pool(&req->pool, size + 5 + JSON_SLACK_BYTES);
    char *end = json_text_write(stpcpy(text, "{\""), asked->key, asked->key_len);
    end = stpcpy(end, "\":\"");
    json_stream_open(ret_stream, text, (size_t)(end - text), tiers_record_value(record),
                     record->value_len, "\"}\n");
    return !ret_stream->is_base64;
}

/* Responds if the key or the value is not UTF-8, and takes over the reference to the record. A
 * response without a body cannot be mistaken, so HEAD and 304 describe the raw value. */
static void send_not_text(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                          const struct tiers_record *record)
{
    if (asked->head) {
        send_raw(req, loop, asked, record);
        return;
    }
    value_answer_add_etag(req, tiers_record_meta(record)->mod_revision);
    tiers_record_release(record);
    respond_error(req, loop, 406, "not_text",
                  "the key or its value is not UTF-8: read it with ?raw, or in base64 with ?meta",
                  RESPOND_OUTCOME_NONE);
}

static void send_small(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                       const struct tiers_record *record)
{
    struct json_stream stream;

    if (!open_stream(req, asked, record, &stream)) {
        send_not_text(req, loop, asked, record);
        return;
    }
    const size_t size = stream.left;
    char *text = h2o_mem_alloc_pool(&req->pool, size + JSON_PART_BYTES);
    json_stream_read(&stream, text, size + JSON_PART_BYTES);
    answer_begin(req, loop, record, H2O_STRLIT("application/json"));
    tiers_record_release(record);
    respond_body(req, text, size, asked->head);
}

/* A large JSON response that is encoded while it is sent. It is allocated in the request's memory
 * pool. */
struct large {
    h2o_generator_t generator;
    h2o_timeout_entry_t turn_end;
    h2o_req_t *req;
    struct loop *loop;
    struct value_asked asked;
    const struct tiers_record *record; /* An owned reference; NULL once it is released */
    struct json_stream stream;
};

static void large_disposed(void *pointer)
{
    struct large *large = pointer;

    h2o_timeout_unlink(&large->turn_end);
    if (large->record != NULL) {
        tiers_record_release(large->record);
    }
}

/* Fills libh2o's buffer with the next bytes of the response. With HTTP/1.1 the buffer may be only
 * as long as the response, although buffer->len says more. So nothing may be written beyond the
 * response's end. */
static h2o_send_state_t answer_pull(h2o_generator_t *generator, h2o_req_t *, h2o_iovec_t *buffer)
{
    struct large *large = container_of(generator, struct large, generator);
    size_t n = buffer->len < large->stream.left ? buffer->len : large->stream.left;

    buffer->len = json_stream_read(&large->stream, buffer->base, n);
    return large->stream.left > 0 ? H2O_SEND_STATE_IN_PROGRESS : H2O_SEND_STATE_FINAL;
}

/* Starts a large response, after the event loop has read all input of this iteration. */
static void on_turn_end(h2o_timeout_entry_t *entry)
{
    struct large *large = container_of(entry, struct large, turn_end);
    h2o_req_t *req = large->req;
    const struct tiers_record *record = large->record;

    large->record = NULL;
    if (!open_stream(req, &large->asked, record, &large->stream)) {
        send_not_text(req, large->loop, &large->asked, record);
        return;
    }
    if (!answer_charge(req, large->loop, &large->asked, record, large->stream.left)) {
        return;
    }
    large->record = record;
    answer_begin(req, large->loop, record, H2O_STRLIT("application/json"));
    if (large->asked.head) {
        respond_body(req, NULL, large->stream.left, true);
        return;
    }
    req->res.content_length = large->stream.left;
    h2o_start_response(req, &large->generator);
    /* The server installs no libh2o output filter, so the top of the output chain is the HTTP
     * connection itself, which supports start_pull. */
    assert(req->_ostr_top->start_pull != NULL);
    req->_ostr_top->start_pull(req->_ostr_top, answer_pull);
}

static void send_large(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                       const struct tiers_record *record)
{
    struct large *large = h2o_mem_alloc_shared(&req->pool, sizeof(*large), large_disposed);

    *large = (struct large){.turn_end = {.cb = on_turn_end},
                            .req = req,
                            .loop = loop,
                            .asked = *asked,
                            .record = record};
    h2o_timeout_link(loop->context.loop, &loop->context.zero_timeout, &large->turn_end);
}

/* Sends the value together with all its metadata, for ?meta. */
static void send_row(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                     const struct tiers_record *record)
{
    const struct kv_row row = row_of_record(record);

    if (!answer_charge(req, loop, asked, record, value_answer_bytes(&asked->query, record))) {
        return;
    }
    struct text *text = endpoint_text_new(req);
    text_add(text, "{", 1);
    row_write(text, &row, true);
    text_add(text, "}\n", 2);
    if (text->failed) {
        tiers_record_release(record);
        respond_unavailable(req, loop, "out_of_memory", "out of memory", RESPOND_OUTCOME_NONE);
        return;
    }
    answer_begin(req, loop, record, H2O_STRLIT("application/json"));
    tiers_record_release(record);
    respond_body(req, text->bytes, text->n, asked->head);
}

/* ---- Choosing the response for the result of a read ---- */

void value_answer_compacted(h2o_req_t *req, struct loop *loop, uint64_t oldest, const char *format,
                            ...)
{
    struct text *body = endpoint_text_new(req);
    char message[256];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    json_object_begin(body, NULL);
    json_object_begin(body, "error");
    json_put_string(body, "code", "compacted");
    json_put_string(body, "message", message);
    json_object_end(body);
    json_put_u64(body, "oldest", oldest);
    json_object_end(body);
    text_add(body, "\n", 1);
    if (body->failed) {
        endpoint_refuse(req, loop, 503, "out_of_memory", "out of memory");
        return;
    }
    endpoint_send(req, loop, 410, ENDPOINT_JSON, body->bytes, body->n);
}

static void damage_answer(h2o_req_t *req, struct loop *loop)
{
    const enum damage_cause cause =
        damage_cause(loop->server->options.tiers, loop->server->options.replica);

    if (cause == DAMAGE_CAUSE_REBUILDS || cause == DAMAGE_CAUSE_WAITS) {
        respond_unavailable(req, loop, "storage", damage_cause_text(cause),
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        respond_error_with(req, loop, 500, "corrupt", damage_cause_text(cause),
                           RESPOND_OUTCOME_NOT_APPLIED,
                           cause == DAMAGE_CAUSE_INDEX ? RESPOND_FIELD("reason", "index")
                                                       : RESPOND_FIELD("reason", "value"));
    }
}

void value_answer_error(h2o_req_t *req, struct loop *loop, int status)
{
    const char *cause = respond_disk_cause(req, loop, status);

    if (cause != NULL) {
        respond_unavailable(req, loop, "storage", cause, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    switch (status) {
    case TIERS_NOT_FOUND:
        respond_error(req, loop, 404, "not_found", "no such key", RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case TIERS_BUSY:
        metrics_add(METRIC_REFUSED_BUSY, 1);
        respond_unavailable(req, loop, "busy", "too many reads are waiting for a disk",
                            RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case TIERS_NO_MEMORY:
        respond_unavailable(req, loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NOT_APPLIED);
        break;
    case TIERS_CORRUPT:
        damage_answer(req, loop);
        break;
    default:
        respond_unavailable(req, loop, "storage", tiers_strerror(status),
                            RESPOND_OUTCOME_NOT_APPLIED);
    }
}

/* Sends the headers for a value that was not read. Only the raw form has a known length. The plain
 * form has no known type either, because it is JSON only if the value is UTF-8. */
static void send_description(h2o_req_t *req, struct loop *loop, const struct value_asked *asked,
                             const struct tiers_record *record)
{
    size_t key_bytes, bytes = SIZE_MAX;

    assert(asked->head);
    (void)answer_charge(req, loop, asked, record, 0);
    if (asked->query.meta) {
        answer_begin(req, loop, record, H2O_STRLIT("application/json"));
    } else if (asked->query.raw || !json_text_measure(asked->key, asked->key_len, &key_bytes)) {
        answer_begin(req, loop, record, H2O_STRLIT("application/octet-stream"));
        bytes = tiers_record_value_bytes(record);
    } else {
        untyped_begin(req, loop, record);
    }
    tiers_record_release(record);
    respond_body(req, NULL, bytes, true);
}

bool value_answer_is_conditional(const h2o_req_t *req)
{
    for (size_t i = 0; i < req->headers.size; i++) {
        const h2o_iovec_t *name = req->headers.entries[i].name;
        if (name == &H2O_TOKEN_IF_MATCH->buf || name == &H2O_TOKEN_IF_NONE_MATCH->buf) {
            return true;
        }
    }
    return false;
}

bool value_answer_needs_value(const h2o_req_t *req, uint64_t revision)
{
    return !endpoint_method_is(req, "HEAD") && preferences_match_holds(req, revision) &&
           !preferences_has(req, revision);
}

void value_answer(h2o_req_t *req, struct loop *loop, const struct value_asked *asked, int status,
                  const struct tiers_record *record)
{
    struct value_asked unchanged;

    if (status != 0) {
        value_answer_error(req, loop, status);
        return;
    }
    const bool compares = value_answer_is_conditional(req);
    const uint64_t revision = tiers_record_meta(record)->mod_revision;

    if (compares && !preferences_match_holds(req, revision)) {
        tiers_record_release(record);
        value_answer_add_etag(req, revision);
        respond_error(req, loop, 412, "changed", preferences_mismatch_text(req),
                      RESPOND_OUTCOME_NONE);
        return;
    }
    if (compares && preferences_has(req, revision)) {
        /* 304 Not Modified has the same header fields as 200, but no body. */
        req->res.status = 304;
        unchanged = *asked;
        unchanged.head = true;
        asked = &unchanged;
    }
    if (tiers_record_is_description(record)) {
        send_description(req, loop, asked, record);
    } else if (asked->query.meta) {
        send_row(req, loop, asked, record);
    } else if (asked->query.raw) {
        send_raw(req, loop, asked, record);
    } else if (record->value_len < BUFFERS_LARGE_BYTES) {
        send_small(req, loop, asked, record);
    } else {
        send_large(req, loop, asked, record);
    }
}
