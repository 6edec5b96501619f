/* Writes a key with its value and metadata as JSON fields. See row.h. */
#include "api/native/row.h"

#include "document/json/text.h"
#include "document/json/writer.h"
#include "runtime/expiry_time.h"

/* Room for the names and quotes of "key" and "value", and for the whole field "revision". */
#define NAMES_BYTES 64

const char *const row_tier_names[] = {"hot", "warm", "cold"};

static inline char *number_write(char *out, const char *before, uint64_t number)
{
    if (number == 0) {
        return out;
    }
    return json_number_write(stpcpy(out, before), number);
}

/* Writes the row's metadata fields. Lease ids are written as strings, because JavaScript would
 * round 64-bit numbers. */
char *row_numbers_write(char *out, const struct kv_row *row)
{
    const struct tiers_claims *claims = &row->claims;

    out = number_write(out, ",\"created\":", row->create_revision);
    out = number_write(out, ",\"version\":", row->version);
    out = number_write(out, ",\"flags\":", row->flags);
    out = number_write(out, ",\"expires_ms\":", expiry_time_to_unix(row->expires_ms));
    if (claims->lease != 0) {
        out = stpcpy(number_write(out, ",\"lease\":\"", claims->lease), "\"");
    }
    if (claims->holder != 0) {
        out = stpcpy(number_write(out, ",\"lock\":{\"lease\":\"", claims->holder), "\",\"token\":");
        out = stpcpy(json_number_write(out, claims->lock_token), "}");
    }
    return out;
}

static inline char *plain_write(char *out, const char *before, struct kv_bytes bytes)
{
    out = stpcpy(out, before);
    if (bytes.n > 0) {
        out = mempcpy(out, bytes.at, bytes.n);
    }
    *out++ = '"';
    return out;
}

static char *revision_and_numbers_write(char *out, const struct kv_row *row)
{
    return row_numbers_write(number_write(out, ",\"revision\":", row->mod_revision), row);
}

/* A row of a short key and a short value that need no escapes is added in one piece. */
void row_write(struct text *text, const struct kv_row *row, bool with_value)
{
    char fields[NAMES_BYTES + 2 * JSON_SHORT_BYTES_MAX + ROW_NUMBERS_BYTES];

    if (json_text_is_short_and_plain(row->key.at, row->key.n) &&
        (!with_value || json_text_is_short_and_plain(row->value.at, row->value.n))) {
        char *out = plain_write(fields, "\"key\":\"", row->key);
        if (with_value) {
            out = plain_write(out, ",\"value\":\"", row->value);
        }
        json_put_raw(text, NULL, fields, (size_t)(revision_and_numbers_write(out, row) - fields));
        return;
    }
    json_put_bytes(text, "key", row->key.at, row->key.n);
    if (with_value) {
        json_put_bytes(text, "value", row->value.n > 0 ? row->value.at : "", row->value.n);
    }
    text_add(text, fields, (size_t)(revision_and_numbers_write(fields, row) - fields));
}

void row_details_write(struct text *text, const struct kv_row *row)
{
    json_put_u64(text, "size", row->value_bytes);
    if (!row->is_gone) {
        json_put_string(text, "tier", row_tier_names[row->tier]);
        json_put_u64(text, "heat", row->heat);
    }
}
