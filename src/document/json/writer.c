/* Appends JSON values to a growing buffer. See writer.h. Space is reserved once for each value,
 * except for a string with many escapes. */
#include "document/json/writer.h"

#include "base/base64.h"
#include "document/json/blocks.h"
#include "document/json/text.h"

#include <assert.h>
#include <string.h>

static bool ends_value(char c)
{
    return c == '"' || c == '}' || c == ']' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z');
}

/* Writes a comma if needed, and the member's name followed by `suffix`. Reserves `bytes_max` bytes
 * for the value, and returns their address, or NULL if out of memory. */
static inline char *value_begin(struct text *text, const char *name, const char *suffix,
                                size_t bytes_max)
{
    const size_t name_len = name != NULL ? strlen(name) : 0, suffix_len = strlen(suffix);
    char *out = text_room(text, sizeof(",\"\":") + name_len + suffix_len + bytes_max);

    if (out != NULL && text->n > 0 && ends_value(out[-1])) {
        *out++ = ',';
    }
    if (out != NULL && name != NULL) {
        *out++ = '"';
        out = mempcpy(mempcpy(out, name, name_len), suffix, suffix_len);
        *out++ = '"';
        *out++ = ':';
    }
    return out;
}

static void value_end(struct text *text, const char *end)
{
    text->n = (size_t)(end - text->bytes);
    assert(text->n <= text->capacity);
}

void json_put_raw(struct text *text, const char *name, const char *json, size_t n)
{
    char *out = value_begin(text, name, "", n);

    if (out != NULL) {
        value_end(text, mempcpy(out, json, n));
    }
}

void json_object_begin(struct text *text, const char *name)
{
    json_put_raw(text, name, "{", 1);
}

void json_object_end(struct text *text)
{
    text_add(text, "}", 1);
}

void json_array_begin(struct text *text, const char *name)
{
    json_put_raw(text, name, "[", 1);
}

void json_array_end(struct text *text)
{
    text_add(text, "]", 1);
}

void json_put_bool(struct text *text, const char *name, bool value)
{
    json_put_raw(text, name, value ? "true" : "false", value ? 4 : 5);
}

void json_put_u64(struct text *text, const char *name, uint64_t number)
{
    char *out = value_begin(text, name, "", JSON_NUMBER_BYTES);

    if (out != NULL) {
        value_end(text, json_number_write(out, number));
    }
}

void json_put_stringn(struct text *text, const char *name, const char *string, size_t n)
{
    json_put_raw(text, name, "\"", 1);
    while (n > 0) {
        const size_t bytes_max = n + JSON_PART_BYTES;
        char *out = text_room(text, bytes_max);
        if (out == NULL) {
            return;
        }
        text->n += json_text_fill(out, bytes_max, &string, &n);
    }
    text_add(text, "\"", 1);
}

void json_put_string(struct text *text, const char *name, const char *string)
{
    json_put_stringn(text, name, string, strlen(string));
}

static void base64_put(struct text *text, const char *name, const char *suffix, const void *bytes,
                       size_t n)
{
    char *out = value_begin(text, name, suffix, BASE64_BYTES(n) + 2);

    if (out != NULL) {
        *out++ = '"';
        out += base64_encode(out, bytes, n);
        *out++ = '"';
        value_end(text, out);
    }
}

void json_put_base64(struct text *text, const char *name, const void *bytes, size_t n)
{
    base64_put(text, name, "", bytes, n);
}

/* The fast path of json_put_bytes(): writes an ASCII value without measuring it first, if the
 * buffer has enough spare capacity. Returns false, and adds nothing, if the fast path does not
 * apply. */
static bool ascii_put(struct text *text, const char *name, const unsigned char *bytes, size_t n)
{
    const size_t bytes_max = 2 + 2 * (n + JSON_BLOCK_BEYOND);

    if (n < 8 || text->capacity - text->n < bytes_max ||
        (byte_block_word(bytes) & BYTE_BLOCK_EACH(0x80)) != 0) {
        return false;
    }
    char *out = value_begin(text, name, "", bytes_max);
    if (out == NULL) {
        return false;
    }
    char *end = json_ascii_write(out + 1, bytes, n);
    if (end == NULL) {
        return false;
    }
    *out = *end = '"';
    value_end(text, end + 1);
    return true;
}

void json_put_bytes(struct text *text, const char *name, const void *bytes, size_t n)
{
    size_t size = 0;

    assert(name != NULL);
    if (ascii_put(text, name, bytes, n)) {
        return;
    }
    if (!json_text_measure(bytes, n, &size)) {
        base64_put(text, name, "_base64", bytes, n);
        return;
    }
    char *out = value_begin(text, name, "", size + 2 + JSON_SLACK_BYTES);
    if (out != NULL) {
        *out++ = '"';
        if (size == n && n > 0) {
            out = mempcpy(out, bytes, n);
        } else {
            out = json_text_write(out, bytes, n);
        }
        *out++ = '"';
        value_end(text, out);
    }
}
