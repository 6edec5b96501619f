/* The entry points for checking a value against a format and a JSON Schema. See document.h. The
 * parsers are those of document/tree. */
#include "document/schema/document.h"

#include "document/schema/schema.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KNOWN_BYTES_MAX (1u << 20) /* Further violations count as new */

/* The largest input. Lengths in a tree have 32 bits, and conversion to UTF-8 may triple the size.
 */
#define BYTES_MAX (1U << 30)

static const struct {
    const char *name;
    tree_reader *read;
} syntaxes[] = {
    [DOCUMENT_NONE] = {"none", NULL},
    [DOCUMENT_JSON] = {"json", tree_read_json},
    [DOCUMENT_YAML] = {"yaml", tree_read_yaml},
    [DOCUMENT_PROPERTIES] = {"properties", tree_read_properties},
    [DOCUMENT_ENV] = {"env", tree_read_env},
};

enum document_syntax document_syntax_named(const char *name)
{
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_ENV; syntax++) {
        if (strcmp(name, syntaxes[syntax].name) == 0) {
            return syntax;
        }
    }
    return DOCUMENT_NONE;
}

const char *document_syntax_name(enum document_syntax syntax)
{
    assert(syntax <= DOCUMENT_ENV);
    return syntaxes[syntax].name;
}

static bool size_check(struct tree *tree, size_t n)
{
    return n <= BYTES_MAX || tree_fail(tree, 0, 0, "the document has more than 1 GiB");
}

bool document_text_read(struct tree *tree, const char *bytes, size_t n)
{
    assert(tree->syntax != DOCUMENT_NONE && tree->syntax <= DOCUMENT_ENV);
    return size_check(tree, n) && syntaxes[tree->syntax].read(tree, n > 0 ? bytes : "", n);
}

/* Parses and compiles a schema. Copies the text first, because the result points into it. */
static bool load_schema(struct document_schema *schema, const char *text, size_t n)
{
    struct tree *tree = &schema->tree;

    if (!size_check(tree, n)) {
        return false;
    }
    const char *copy = tree_copy(tree, text, n);
    if (copy == NULL || !tree_read_json(tree, copy, n)) {
        return false;
    }
    return schema_compile(schema);
}

static enum document_result schema_new(const char *text, size_t n, bool is_hurried,
                                       struct document_schema **ret_schema,
                                       struct document_fault *ret_fault)
{
    struct document_schema *schema = calloc(1, sizeof(*schema));

    if (schema == NULL) {
        tree_fail_memory(&(struct tree){.fault = ret_fault});
        return DOCUMENT_NO_MEMORY;
    }
    struct tree *tree = &schema->tree;
    tree->fault = ret_fault;
    schema->patterns.is_hurried = is_hurried;
    if (!load_schema(schema, text, n)) {
        const enum document_result result = tree_failure(tree);
        document_schema_free(schema);
        return result;
    }
    tree->fault = NULL;
    *ret_schema = schema;
    return DOCUMENT_FITS;
}

enum document_result document_schema_new(const char *text, size_t n,
                                         struct document_schema **ret_schema,
                                         struct document_fault *ret_fault)
{
    return schema_new(text, n, false, ret_schema, ret_fault);
}

enum document_result document_schema_new_quickly(const char *text, size_t n,
                                                 struct document_schema **ret_schema,
                                                 struct document_fault *ret_fault)
{
    return schema_new(text, n, true, ret_schema, ret_fault);
}

size_t document_schema_bytes(const struct document_schema *schema)
{
    const struct tree *tree = &schema->tree;

    return tree->blocks_bytes + tree->open_capacity * sizeof(*tree->open) + schema->patterns.bytes;
}

void document_schema_free(struct document_schema *schema)
{
    if (schema != NULL) {
        patterns_free(&schema->patterns);
        tree_free(&schema->tree);
        free(schema);
    }
}

void document_doubt(enum document_syntax syntax, const void *value, size_t n, document_tell *tell)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = syntax, .tell = tell};

    (void)document_text_read(&tree, value, n);
    tree_free(&tree);
}

bool document_known_accepts(struct document_known *known, const struct document_fault *fault)
{
    char line[sizeof(fault->pointer) + sizeof(fault->message) + 3];

    if (known == NULL) {
        return false;
    }
    const size_t n =
        (size_t)snprintf(line, sizeof(line), "\n%s\t%s\n", fault->pointer, fault->message);
    if (known->is_complete) {
        return known->lines.n > 0 && memmem(known->lines.bytes, known->lines.n, line, n) != NULL;
    }
    if (known->lines.n >= KNOWN_BYTES_MAX) {
        return false;
    }
    text_add(&known->lines, line, n);
    return true;
}

enum document_result document_text_check(enum document_syntax syntax,
                                         const struct document_schema *schema, const void *value,
                                         size_t n, struct document_fault *ret_fault)
{
    return document_text_check_beyond(syntax, schema, NULL, value, n, ret_fault);
}

enum document_result document_text_check_beyond(enum document_syntax syntax,
                                                const struct document_schema *schema,
                                                struct document_known *known, const void *value,
                                                size_t n, struct document_fault *ret_fault)
{
    struct tree tree = {.fault = ret_fault, .known = known, .syntax = syntax};

    if (syntax == DOCUMENT_NONE) {
        return DOCUMENT_FITS;
    }
    const bool fits =
        document_text_read(&tree, value, n) && (schema == NULL || schema_validate(schema, &tree));
    tree_free(&tree);
    return fits ? DOCUMENT_FITS : tree_failure(&tree);
}
