/* See json_write.h. */
#include "api/etcd/json_write.h"

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include "base/utf8.h"
#include "http/respond.h"
#include "json/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_BYTES_MAX 255

static void name_write(struct text *text, const char *name)
{
    text_add_string(text, ",\"");
    text_add_string(text, name);
    text_add_string(text, "\":");
}

void json_write_number(struct text *text, const char *name, uint64_t number)
{
    char digits[JSON_NUMBER_BYTES + 4];

    if (number == 0) {
        return;
    }
    name_write(text, name);
    int n = snprintf(digits, sizeof(digits), "\"%" PRIu64 "\"", number);
    text_add(text, digits, (size_t)n);
}

void json_write_signed(struct text *text, const char *name, int64_t number)
{
    char digits[JSON_NUMBER_BYTES + 4];

    if (number != 0) {
        name_write(text, name);
        text_add(text, digits, (size_t)snprintf(digits, sizeof(digits), "\"%" PRId64 "\"", number));
    }
}

void json_write_flag(struct text *text, const char *name, bool flag)
{
    if (flag) {
        name_write(text, name);
        text_add_string(text, "true");
    }
}

static void base64_write(struct text *text, struct kv_bytes bytes)
{
    char *out = text_room(text, (bytes.n + 2) / 3 * 4 + 3); /* The encoder adds a NUL */

    if (out != NULL) {
        *out = '"';
        size_t n = h2o_base64_encode(out + 1, bytes.at, bytes.n, 0);
        out[n + 1] = '"';
        text->n += n + 2;
    }
}

void json_write_bytes(struct text *text, const char *name, struct kv_bytes bytes)
{
    if (bytes.n > 0) {
        name_write(text, name);
        base64_write(text, bytes);
    }
}

void json_write_list(struct text *text, const char *name, const struct kv_bytes *items, size_t n)
{
    if (n == 0) {
        return;
    }
    name_write(text, name);
    for (size_t i = 0; i < n; i++) {
        text_add_string(text, i == 0 ? "[" : ",");
        base64_write(text, items[i]);
    }
    text_add_string(text, "]");
}

void json_write_object_begin(struct text *text, const char *name, uint64_t number)
{
    char part[80];

    snprintf(part, sizeof(part), "{\"%s\":\"%" PRIu64 "\"", name, number);
    text_add_string(text, part);
}

void json_write_object(struct text *text, const char *name, int64_t number)
{
    char part[80];

    snprintf(part, sizeof(part), "{\"%s\":\"%" PRId64 "\"}", name, number);
    text_add_string(text, part);
}

void json_write_header(struct text *text, const struct etcd_header *header)
{
    char part[64];

    snprintf(part, sizeof(part), "{\"header\":{\"cluster_id\":\"%" PRIu64 "\"", header->cluster_id);
    text_add_string(text, part);
    json_write_number(text, "member_id", header->member_id);
    json_write_number(text, "revision", header->revision);
    json_write_number(text, "raft_term", header->raft_term);
    text_add_string(text, "}");
}

void json_write_kv(struct text *text, const struct kv_row *kv)
{
    text_add_string(text, "{\"key\":");
    base64_write(text, kv->key);
    json_write_number(text, "create_revision", kv->create_revision);
    json_write_number(text, "mod_revision", kv->mod_revision);
    json_write_number(text, "version", kv->version);
    json_write_bytes(text, "value", kv->value);
    json_write_signed(text, "lease", (int64_t)kv->claims.lease);
    text_add_string(text, "}");
}

static void kvs_write(struct text *text, const char *name, const struct kv_rows *kvs)
{
    if (kvs->n == 0) {
        return;
    }
    name_write(text, name);
    for (size_t i = 0; i < kvs->n; i++) {
        text_add_string(text, i == 0 ? "[" : ",");
        json_write_kv(text, &kvs->rows[i]);
    }
    text_add_string(text, "]");
}

void json_write_listed(struct text *text, const struct kv_row *row, bool is_first)
{
    text_add_string(text, is_first ? ",\"kvs\":[" : ",");
    json_write_kv(text, row);
}

void json_write_range_end(struct text *text, const struct kv_result *answer)
{
    json_write_flag(text, "more", answer->more);
    json_write_number(text, "count", answer->count);
}

void json_write_op(struct text *text, const struct kv_result *answer)
{
    switch (answer->type) {
    case KV_RANGE:
        kvs_write(text, "kvs", &answer->kvs);
        json_write_range_end(text, answer);
        break;
    case KV_PUT:
        if (answer->kvs.n > 0) {
            name_write(text, "prev_kv");
            json_write_kv(text, &answer->kvs.rows[0]);
        }
        break;
    case KV_DELETE:
        json_write_number(text, "deleted", answer->count);
        kvs_write(text, "prev_kvs", &answer->kvs);
        break;
    case KV_BRANCH:
        json_write_txn(text, answer->succeeded, answer->answers, answer->n_answers);
        break;
    }
}

void json_write_txn(struct text *text, bool succeeded, const struct kv_result *answers, size_t n)
{
    static const char *const names[] = {[KV_RANGE] = "response_range",
                                        [KV_PUT] = "response_put",
                                        [KV_DELETE] = "response_delete_range",
                                        [KV_BRANCH] = "response_txn"};

    json_write_flag(text, "succeeded", succeeded);
    if (n == 0) {
        return;
    }
    name_write(text, "responses");
    for (size_t i = 0; i < n; i++) {
        text_add_string(text, i == 0 ? "[{\"" : ",{\"");
        text_add_string(text, names[answers[i].type]);
        text_add_string(text, "\":{\"header\":");
        if (answers[i].revision != 0) {
            json_write_object(text, "revision", (int64_t)answers[i].revision);
        } else {
            text_add_string(text, "{}");
        }
        json_write_op(text, &answers[i]);
        text_add_string(text, "}}");
    }
    text_add_string(text, "]");
}

/* ---- Errors ---- */

int json_http_status(int code)
{
    static const int statuses[] = {[3] = 400, [4] = 504,  [5] = 404,  [7] = 403,  [8] = 429,
                                   [9] = 400, [11] = 400, [12] = 501, [14] = 503, [16] = 401};

    return code >= 0 && code < (int)(sizeof(statuses) / sizeof(statuses[0])) && statuses[code] != 0
               ? statuses[code]
               : 500;
}

void json_write_error(struct text *text, int code, const char *message, bool stream)
{
    char quoted[JSON_ESCAPE_BYTES * MESSAGE_BYTES_MAX + JSON_SLACK_BYTES];
    char part[2 * sizeof(quoted) + 200];
    int status = json_http_status(code);

    /* The message may quote the client, so that it must be escaped. */
    *json_text_write(quoted, message, utf8_prefix(message, strnlen(message, MESSAGE_BYTES_MAX))) =
        '\0';
    if (stream) {
        snprintf(part, sizeof(part),
                 "{\"error\":{\"grpc_code\":%d,\"http_code\":%d,\"http_status\":\"%s\","
                 "\"message\":\"%s\",\"code\":%d,\"details\":[]}}\n",
                 code, status, respond_reason(status), quoted, code);
    } else {
        snprintf(part, sizeof(part),
                 "{\"error\":\"%s\",\"message\":\"%s\",\"code\":%d,\"details\":[]}", quoted, quoted,
                 code);
    }
    text_add_string(text, part);
}
