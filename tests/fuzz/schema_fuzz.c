/* The first line is a schema, and the rest a value in each of the four formats. jansson must agree on what is JSON.
 * No JSON value fits both a schema and its negation. */
#include "base/text.h"
#include "base/utf8.h"
#include "document/schema/rule.h"

#include <assert.h>
#include <jansson.h>
#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool fits(enum document_result result, const struct document_fault *fault)
{
    if (result != DOCUMENT_FITS) {
        const size_t n = strlen(fault->message), pointer_len = strlen(fault->pointer);
        assert(n > 0 && utf8_prefix(fault->message, n) == n);
        assert(utf8_prefix(fault->pointer, pointer_len) == pointer_len);
    }
    return result == DOCUMENT_FITS;
}

static void json_compare(const char *value, size_t n)
{
    const size_t mark = utf8_mark_bytes(value, n);
    struct document_fault fault;
    json_error_t error;
    json_t *json = json_loadb(value + mark, n - mark,
                              JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);

    if (fits(document_text_check(DOCUMENT_JSON, NULL, value, n, &fault), &fault)) {
        assert(json != NULL || json_error_code(&error) == json_error_numeric_overflow ||
               json_error_code(&error) == json_error_null_byte_in_key);
    } else { /* jansson passes over a NUL behind a number or word */
        assert(json == NULL || strstr(fault.message, "more than") != NULL ||
               memchr(value, '\0', n) != NULL);
    }
    json_decref(json);
}

/* NULL also if references would mean something else within it. */
static struct document_schema *negation_new(const char *source, size_t n)
{
    struct document_schema *schema = NULL;
    struct document_fault fault;
    struct text text = {0};

    text_add_string(&text, "{\"not\":");
    text_add(&text, source, n);
    text_add_string(&text, "}");
    if (memchr(source, '$', n) == NULL && memmem(source, n, "\\u0024", 6) == NULL) {
        document_schema_new(text.bytes, text.n, &schema, &fault);
    }
    free(text.bytes);
    return schema;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *source = (const char *)data,
               *newline = size > 0 ? memchr(source, '\n', size) : NULL;
    struct document_schema *schema = NULL, *negation = NULL;
    struct document_fault fault;

    if (newline == NULL) {
        return 0;
    }
    const size_t source_len = (size_t)(newline - source), n = size - source_len - 1;
    if (fits(document_schema_new(source, source_len, &schema, &fault), &fault)) {
        negation = negation_new(source, source_len);
    }
    json_compare(newline + 1, n);
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_ENV; syntax++) {
        struct document_rule rule = {
            .syntax = syntax, .schema = schema, .prefix = "", .suffix = ""};
        const struct document_key key = {.key = "a/b.c",
                                         .key_len = 5,
                                         .value = newline + 1,
                                         .value_len = n,
                                         .flags = DOCUMENT_HINT_WIDE};
        (void)fits(document_rule_check(&rule, &key, &fault), &fault);
        if (fits(document_text_check(syntax, schema, newline + 1, n, &fault), &fault) &&
            syntax == DOCUMENT_JSON && negation != NULL) {
            const enum document_result result =
                document_text_check(syntax, negation, newline + 1, n, &fault);
            assert(result != DOCUMENT_FITS);
        }
    }
    document_schema_free(schema);
    document_schema_free(negation);
    return 0;
}
