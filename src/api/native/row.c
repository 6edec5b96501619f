/* See row.h. */
#include "api/native/row.h"

#include "json/text.h"

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void bytes_write(struct text *text, const char *name, const void *bytes, size_t n)
{
    char head[32];
    size_t size;
    bool is_text = json_text_measure(bytes, n, &size);
    char *out;

    snprintf(head, sizeof(head), "\"%s%s\":\"", name, is_text ? "" : "_base64");
    text_add_string(text, head);
    size = is_text ? size : (n + 2) / 3 * 4;
    out = text_room(text, size + JSON_SLACK_BYTES);
    if (out == NULL) {
        return;
    }
    if (is_text) {
        json_text_write(out, bytes, n);
    } else {
        h2o_base64_encode(out, bytes, n, 0);
    }
    text->n += size;
    text_add_string(text, "\"");
}

static char *number_write(char *out, const char *name, uint64_t number)
{
    return number == 0 ? out : out + sprintf(out, ",\"%s\":%llu", name, (unsigned long long)number);
}

/* Ids of leases are texts: JavaScript would round them. */
static char *claims_write(char *out, const struct tiers_claims *claims)
{
    if (claims->lease != 0) {
        out += sprintf(out, ",\"lease\":\"%llu\"", (unsigned long long)claims->lease);
    }
    if (claims->holder != 0) {
        out += sprintf(out, ",\"lock\":{\"lease\":\"%llu\",\"token\":%llu}",
                       (unsigned long long)claims->holder, (unsigned long long)claims->lock_token);
    }
    return out;
}

char *row_numbers_write(char *out, const struct row *row)
{
    out = number_write(out, "created", row->created);
    out = number_write(out, "version", row->version);
    out = number_write(out, "flags", row->flags);
    out = number_write(out, "expires_ms", row->expires_ms);
    return row->claims != NULL ? claims_write(out, row->claims) : out;
}

void row_write(struct text *text, const struct row *row)
{
    char numbers[64 + ROW_NUMBERS_BYTES];

    bytes_write(text, "key", row->key, row->key_len);
    if (row->value != NULL) {
        text_add_string(text, ",");
        bytes_write(text, "value", row->value, row->value_len);
    }
    char *end = row_numbers_write(number_write(numbers, "revision", row->revision), row);
    text_add(text, numbers, (size_t)(end - numbers));
}
