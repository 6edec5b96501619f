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

static bool fits(enum form_result result, const struct form_fault *fault)
{
    if (result != FORM_FITS) {
        const size_t n = strlen(fault->message), pointer_len = strlen(fault->pointer);
        assert(n > 0 && utf8_prefix(fault->message, n) == n);
        assert(utf8_prefix(fault->pointer, pointer_len) == pointer_len);
    }
    return result == FORM_FITS;
}

static void json_compare(const char *value, size_t n)
{
    const size_t mark = utf8_mark_bytes(value, n);
    struct form_fault fault;
    json_error_t error;
    json_t *json = json_loadb(value + mark, n - mark,
                              JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);

    if (fits(form_check(FORM_JSON, NULL, value, n, &fault), &fault)) {
        assert(json != NULL || json_error_code(&error) == json_error_numeric_overflow ||
               json_error_code(&error) == json_error_null_byte_in_key);
    } else { /* jansson passes over a NUL behind a number or word */
        assert(json == NULL || strstr(fault.message, "more than") != NULL ||
               memchr(value, '\0', n) != NULL);
    }
    json_decref(json);
}

/* NULL also if references would mean something else within it. */
static struct form_schema *negation_new(const char *source, size_t n)
{
    struct form_schema *schema = NULL;
    struct form_fault fault;
    struct text text = {0};

    text_add_string(&text, "{\"not\":");
    text_add(&text, source, n);
    text_add_string(&text, "}");
    if (memchr(source, '$', n) == NULL && memmem(source, n, "\\u0024", 6) == NULL) {
        form_schema_new(text.bytes, text.n, &schema, &fault);
    }
    free(text.bytes);
    return schema;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *source = (const char *)data,
               *newline = size > 0 ? memchr(source, '\n', size) : NULL;
    struct form_schema *schema = NULL, *negation = NULL;
    struct form_fault fault;

    if (newline == NULL) {
        return 0;
    }
    const size_t source_len = (size_t)(newline - source), n = size - source_len - 1;
    if (fits(form_schema_new(source, source_len, &schema, &fault), &fault)) {
        negation = negation_new(source, source_len);
    }
    json_compare(newline + 1, n);
    for (enum form_syntax syntax = FORM_JSON; syntax <= FORM_ENV; syntax++) {
        struct form_rule rule = {.syntax = syntax, .schema = schema, .prefix = "", .suffix = ""};
        const struct form_key key = {.key = "a/b.c",
                                     .key_len = 5,
                                     .value = newline + 1,
                                     .value_len = n,
                                     .flags = FORM_HINT_WIDE};
        (void)fits(form_rule_check(&rule, &key, &fault), &fault);
        if (fits(form_check(syntax, schema, newline + 1, n, &fault), &fault) &&
            syntax == FORM_JSON && negation != NULL) {
            const enum form_result result = form_check(syntax, negation, newline + 1, n, &fault);
            assert(result != FORM_FITS);
        }
    }
    form_schema_free(schema);
    form_schema_free(negation);
    return 0;
}
