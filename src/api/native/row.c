/* Writes a key with its value and metadata as JSON fields. See row.h. */
#include "api/native/row.h"

#include "base/json/text.h"
#include "base/json/writer.h"
#include "runtime/expiry_time.h"

const char *const row_tier_names[] = {"hot", "warm", "cold"};

static char *number_write(char *out, const char *before, uint64_t number)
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

void row_write(struct text *text, const struct kv_row *row, bool with_value)
{
    char numbers[64 + ROW_NUMBERS_BYTES];

    json_put_bytes(text, "key", row->key.at, row->key.n);
    if (with_value) {
        json_put_bytes(text, "value", row->value.n > 0 ? row->value.at : "", row->value.n);
    }
    const char *end =
        row_numbers_write(number_write(numbers, ",\"revision\":", row->mod_revision), row);
    text_add(text, numbers, (size_t)(end - numbers));
}

void row_details_write(struct text *text, const struct kv_row *row)
{
    json_put_u64(text, "size", row->value_bytes);
    if (!row->is_gone) {
        json_put_string(text, "tier", row_tier_names[row->tier]);
        json_put_u64(text, "heat", row->heat);
    }
}
