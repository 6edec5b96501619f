/* Converts between JSON and keys with their values and metadata. Also handles what jansson cannot
 * represent: unsigned 64-bit integers, and bytes that are not UTF-8. */
#include "client/library/row.h"

#include "base/base64.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An integer with at least this many digits may overflow jansson's signed 64-bit type. */
#define DIGITS_LARGE 19

/* Returns a copy of the JSON text in which each large integer is quoted as a string, or NULL if out
 * of memory. The caller frees it. */
static char *large_numbers_quote(const char *text, size_t n, size_t *ret_n)
{
    char *quoted = malloc(n + n / DIGITS_LARGE * 2 + 3);
    size_t out = 0;
    bool in_text = false;

    for (size_t i = 0; quoted != NULL && i < n;) {
        size_t digits = 0;
        while (!in_text && i + digits < n && isdigit((unsigned char)text[i + digits])) {
            digits++;
        }
        bool large = digits >= DIGITS_LARGE && i > 0 && text[i - 1] != '-' && text[i - 1] != '.' &&
                     text[i - 1] != '+' &&
                     (i + digits == n || strchr(".eE", text[i + digits]) == NULL);
        if (digits > 0) {
            quoted[out] = '"';
            out += large;
            memcpy(quoted + out, text + i, digits);
            out += digits;
            quoted[out] = '"';
            out += large;
            i += digits;
            continue;
        }
        if (in_text && text[i] == '\\' && i + 1 < n) {
            quoted[out++] = text[i++];
        } else if (text[i] == '"') {
            in_text = !in_text;
        }
        quoted[out++] = text[i++];
    }
    *ret_n = out;
    return quoted;
}

json_t *row_json_load(const char *text, size_t n)
{
    if (text == NULL) {
        return NULL;
    }
    json_t *root = json_loadb(text, n, JSON_ALLOW_NUL, NULL);
    if (root != NULL) {
        return root;
    }
    char *quoted = large_numbers_quote(text, n, &n);
    if (quoted == NULL) {
        return NULL;
    }
    root = json_loadb(quoted, n, JSON_ALLOW_NUL, NULL);
    free(quoted);
    return root;
}

char *row_json_take(json_t *root)
{
    char *text = json_dumps(root, JSON_COMPACT);
    json_decref(root);
    return text;
}

const char *row_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

bool row_says(const json_t *object, const char *name, const char *text)
{
    return strcmp(row_text(object, name), text) == 0;
}

json_t *row_find(const json_t *array, const char *name, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (row_says(json_array_get(array, i), name, text)) {
            return json_array_get(array, i);
        }
    }
    return NULL;
}

bool row_list_has(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *own = json_string_value(json_array_get(array, i));
        if (own != NULL && strcmp(own, text) == 0) {
            return true;
        }
    }
    return false;
}

uint64_t row_number(const json_t *object, const char *name)
{
    const json_t *number = json_object_get(object, name);
    return json_is_string(number) ? strtoull(json_string_value(number), NULL, 10)
                                  : (uint64_t)json_integer_value(number);
}

int row_bytes_read(const json_t *object, const char *name, char **ret_bytes, size_t *ret_n)
{
    char coded_name[32];
    snprintf(coded_name, sizeof(coded_name), "%s_base64", name);
    const json_t *text = json_object_get(object, name);
    const json_t *coded = json_object_get(object, coded_name);
    const json_t *found = text != NULL ? text : coded;
    if (found == NULL) {
        return 0;
    }
    if (!json_is_string(found)) {
        return TIERKV_PROTOCOL;
    }
    size_t n = json_string_length(found);
    char *bytes = calloc(1, n + 1);
    if (bytes == NULL) {
        return TIERKV_NO_MEMORY;
    }
    if (text != NULL) {
        memcpy(bytes, json_string_value(text), n);
    } else if (base64_decode(json_string_value(coded), n, bytes, &n)) {
        bytes[n] = '\0';
    } else {
        free(bytes);
        return TIERKV_PROTOCOL;
    }
    *ret_bytes = bytes;
    *ret_n = n;
    return 0;
}

const char *const row_tiers[] = {"hot", "warm", "cold"};

static const char *tier_read(const json_t *object)
{
    const char *name = row_text(object, "tier");
    for (size_t i = 0; i < ROW_TIERS; i++) {
        if (strcmp(name, row_tiers[i]) == 0) {
            return row_tiers[i];
        }
    }
    return NULL;
}

int row_read(const json_t *object, struct tierkv_row *row)
{
    const json_t *lock = json_object_get(object, "lock");
    const char *type = json_string_value(json_object_get(object, "type"));

    *row = (struct tierkv_row){.revision = row_number(object, "revision"),
                               .created = row_number(object, "created"),
                               .version = row_number(object, "version"),
                               .flags = row_number(object, "flags"),
                               .expires_ms = row_number(object, "expires_ms"),
                               .lease = row_number(object, "lease"),
                               .holder = row_number(lock, "lease"),
                               .token = row_number(lock, "token"),
                               .tier = tier_read(object),
                               .size = row_number(object, "size"),
                               .heat = (unsigned)row_number(object, "heat"),
                               .deleted = type != NULL && strcmp(type, "delete") == 0};
    int status = row_bytes_read(object, "key", &row->key, &row->key_len);
    if (status != 0) {
        return status;
    }
    if (row->key == NULL) {
        return TIERKV_PROTOCOL;
    }
    return row_bytes_read(object, "value", &row->value, &row->value_len);
}

void row_close(struct tierkv_row *row)
{
    free(row->key);
    free(row->value);
}

json_t *row_base64_pack(const void *bytes, size_t n)
{
    char *text = base64_string(bytes, n);
    json_t *packed = json_string_nocheck(text);
    free(text);
    return packed;
}

static bool base64_set(json_t *object, const char *name, const void *bytes, size_t n)
{
    char coded_name[32];
    snprintf(coded_name, sizeof(coded_name), "%s_base64", name);
    return json_object_set_new(object, coded_name, row_base64_pack(bytes, n)) == 0;
}

bool row_bytes_set(json_t *object, const char *name, const void *bytes, size_t n)
{
    json_t *text = json_stringn(n > 0 ? bytes : "", n);
    if (text == NULL) {
        return base64_set(object, name, bytes, n);
    }
    return json_object_set_new(object, name, text) == 0;
}

bool row_compact_set(json_t *object, const char *name, const void *bytes, size_t n)
{
    const unsigned char *text = bytes;
    for (size_t i = 0; i < n; i++) {
        if (text[i] < ' ' && text[i] != '\t' && text[i] != '\n' && text[i] != '\r') {
            return base64_set(object, name, bytes, n);
        }
    }
    return row_bytes_set(object, name, bytes, n);
}
