/* Encodes a key with its value and metadata as the JSON object that Consul's /v1/kv returns. */
#include "api/consul/entry.h"

#include "api/consul/session_id.h"
#include "base/utf8.h"
#include "document/json/text.h"
#include "document/json/writer.h"

void entry_write_key(struct text *json, const char *key, size_t key_len)
{
    text_add_string(json, "\"");
    while (key_len > 0) {
        size_t valid = utf8_prefix(key, key_len);
        char *out = text_room(json, JSON_ESCAPE_BYTES * valid + JSON_SLACK_BYTES);
        if (out == NULL) {
            return;
        }
        json->n += (size_t)(json_text_write(out, key, valid) - out);
        key += valid;
        key_len -= valid;
        if (key_len > 0) {
            text_add_string(json, "\\ufffd");
            key++;
            key_len--;
        }
    }
    text_add_string(json, "\"");
}

void entry_write(struct text *json, const struct kv_row *row)
{
    char session[SESSION_ID_BYTES];

    json_object_begin(json, NULL);
    json_put_u64(json, "LockIndex", row->claims.lock_index);
    text_add_string(json, ",\"Key\":");
    entry_write_key(json, row->key.at, row->key.n);
    json_put_u64(json, "Flags", row->flags);
    if (row->value.n > 0) {
        json_put_base64(json, "Value", row->value.at, row->value.n);
    } else {
        json_put_raw(json, "Value", "null", strlen("null"));
    }
    if (row->claims.holder != 0) {
        session_id_print(row->claims.holder, session);
        json_put_string(json, "Session", session);
    }
    json_put_u64(json, "CreateIndex", row->create_revision);
    json_put_u64(json, "ModifyIndex", row->mod_revision);
    json_object_end(json);
}
