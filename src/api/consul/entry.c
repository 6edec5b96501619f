/* See entry.h. */
#include "api/consul/entry.h"

#include "api/consul/session_id.h"
#include "base/utf8.h"
#include "json/text.h"

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct tiers_row entry_of_record(const struct tiers_record *record)
{
    return (struct tiers_row){.key = tiers_record_key(record),
                              .key_len = record->key_len,
                              .value = tiers_record_value(record),
                              .value_len = record->value_len,
                              .meta = *tiers_record_meta(record),
                              .claims = record->has_claims ? *tiers_record_claims(record)
                                                           : (struct tiers_claims){0}};
}

bool entry_is_data(const struct tiers_record *record)
{
    return entry_of_record(record).claims.lock_index == 0;
}

int entry_keys_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);

    return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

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

static void value_write(struct text *json, const void *value, size_t value_len)
{
    size_t size = (value_len + 2) / 3 * 4;
    char *out;

    if (value == NULL || value_len == 0) {
        text_add_string(json, "null");
        return;
    }
    text_add_string(json, "\"");
    out = text_room(json, size + 1); /* With a NUL */
    if (out != NULL) {
        h2o_base64_encode(out, value, value_len, 0);
        json->n += size;
    }
    text_add_string(json, "\"");
}

void entry_write(struct text *json, const struct tiers_row *entry)
{
    const struct tiers_claims *claims = &entry->claims;
    char part[160], session[SESSION_ID_BYTES];

    snprintf(part, sizeof(part), "{\"LockIndex\":%" PRIu64 ",\"Key\":", claims->lock_index);
    text_add_string(json, part);
    entry_write_key(json, entry->key, entry->key_len);
    snprintf(part, sizeof(part), ",\"Flags\":%" PRIu64 ",\"Value\":", entry->meta.flags);
    text_add_string(json, part);
    value_write(json, entry->value, entry->value_len);
    if (claims->holder != 0) {
        session_id_print(claims->holder, session);
        snprintf(part, sizeof(part), ",\"Session\":\"%s\"", session);
        text_add_string(json, part);
    }
    snprintf(part, sizeof(part), ",\"CreateIndex\":%" PRIu64 ",\"ModifyIndex\":%" PRIu64 "}",
             entry->meta.create_revision, entry->meta.mod_revision);
    text_add_string(json, part);
}
