/* Encodes responses and errors in the JSON of etcd's gateway, as described by the tables of
 * schema.h. */
#include "api/etcd/json_write.h"

#include "base/utf8.h"
#include "document/json/text.h"
#include "front/http/respond.h"

#include <string.h>

#define MESSAGE_BYTES_MAX 255

static void number_write(struct text *text, const char *name, uint64_t number, bool is_signed)
{
    char quoted[JSON_NUMBER_BYTES + 3], *end = quoted;

    *end++ = '"';
    if (is_signed && number > INT64_MAX) {
        *end++ = '-';
        number = -number;
    }
    end = json_number_write(end, number);
    *end++ = '"';
    json_put_raw(text, name, quoted, (size_t)(end - quoted));
}

static void nonzero_write(struct text *text, const char *name, uint64_t number)
{
    if (number != 0) {
        number_write(text, name, number, false);
    }
}

void json_write_header(struct text *text, const char *name, const struct etcd_header *header)
{
    json_object_begin(text, name);
    json_object_begin(text, "header");
    number_write(text, "cluster_id", header->cluster_id, false);
    nonzero_write(text, "member_id", header->member_id);
    nonzero_write(text, "revision", header->revision);
    nonzero_write(text, "raft_term", header->raft_term);
    json_object_end(text);
}

/* ---- Encoding a key with its value and metadata ---- */

void json_write_kv(struct text *text, const char *name, const struct kv_row *kv)
{
    json_object_begin(text, name);
    json_put_base64(text, "key", kv->key.at, kv->key.n);
    nonzero_write(text, "create_revision", kv->create_revision);
    nonzero_write(text, "mod_revision", kv->mod_revision);
    nonzero_write(text, "version", kv->version);
    if (kv->value.n > 0) {
        json_put_base64(text, "value", kv->value.at, kv->value.n);
    }
    if (kv->claims.lease != 0) {
        number_write(text, "lease", kv->claims.lease, true);
    }
    json_object_end(text);
}

void json_write_listed(struct text *text, const struct kv_row *row, bool is_first)
{
    text_add(text, ",", 1);
    if (is_first) {
        json_array_begin(text, "kvs");
    }
    json_write_kv(text, NULL, row);
}

/* ---- Messages ---- */

static void value_write(struct text *text, const char *name, const struct etcd_field *field,
                        const void *value)
{
    if (field->kind == ETCD_FIELD_MESSAGE) {
        json_object_begin(text, name);
        json_write(text, field->message, value);
        json_object_end(text);
    } else if (field->kind == ETCD_FIELD_ROW) {
        json_write_kv(text, name, value);
    } else if (field->kind >= ETCD_FIELD_BYTES) {
        const struct kv_bytes bytes = etcd_bytes_of(field, value);
        if (field->kind == ETCD_FIELD_BYTES) {
            json_put_base64(text, name, bytes.at, bytes.n);
        } else {
            json_put_stringn(text, name, bytes.at, bytes.n);
        }
    } else if (field->kind == ETCD_FIELD_ENUM) {
        json_put_string(text, name, field->values->names[etcd_number_of(field, value)]);
    } else if (field->kind == ETCD_FIELD_BOOL) {
        json_put_bool(text, name, true);
    } else if (field->kind == ETCD_FIELD_UINT32) {
        json_put_u64(text, name, etcd_number_of(field, value));
    } else {
        number_write(text, name, etcd_number_of(field, value), field->kind == ETCD_FIELD_INT64);
    }
}

void json_write(struct text *text, const struct etcd_message *type, const void *object)
{
    for (size_t i = 0; type != NULL && i < type->n; i++) {
        const struct etcd_field *field = &type->fields[i];
        const struct etcd_values values = etcd_values_of(type, field, object);
        if (field->name == NULL || values.n == 0) {
            continue;
        }
        if (field->form != ETCD_FORM_LIST && field->form != ETCD_FORM_BRACKETS) {
            value_write(text, field->name, field, values.at);
            continue;
        }
        json_array_begin(text, field->name);
        for (size_t k = 0; k < values.n; k++) {
            value_write(text, NULL, field, values.at + k * values.size);
        }
        json_array_end(text);
    }
}

void json_write_result(struct text *text, const struct etcd_header *header,
                       const struct etcd_message *type, const void *object)
{
    json_object_begin(text, NULL);
    json_write_header(text, "result", header);
    json_write(text, type, object);
    json_object_end(text);
    json_object_end(text);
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
    const size_t n = utf8_prefix(message, strnlen(message, MESSAGE_BYTES_MAX));
    const int status = json_http_status(code);

    json_object_begin(text, NULL);
    if (stream) {
        json_object_begin(text, "error");
        json_put_u64(text, "grpc_code", (uint64_t)code);
        json_put_u64(text, "http_code", (uint64_t)status);
        json_put_string(text, "http_status", respond_reason(status));
    } else {
        json_put_stringn(text, "error", message, n);
    }
    json_put_stringn(text, "message", message, n);
    json_put_u64(text, "code", (uint64_t)code);
    json_put_raw(text, "details", "[]", 2);
    text_add_string(text, stream ? "}}\n" : "}");
}
