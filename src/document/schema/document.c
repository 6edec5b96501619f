/* The entry points for checking a value against a format and a JSON Schema. See form.h. Each format
 * has its own parser, and all parsers build the same kind of tree. */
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
    [FORM_NONE] = {"none", NULL},
    [FORM_JSON] = {"json", tree_read_json},
    [FORM_YAML] = {"yaml", tree_read_yaml},
    [FORM_PROPERTIES] = {"properties", tree_read_properties},
    [FORM_ENV] = {"env", tree_read_env},
};

enum form_syntax form_syntax_named(const char *name)
{
    for (enum form_syntax syntax = FORM_JSON; syntax <= FORM_ENV; syntax++) {
        if (strcmp(name, syntaxes[syntax].name) == 0) {
            return syntax;
        }
    }
    return FORM_NONE;
}

const char *form_syntax_name(enum form_syntax syntax)
{
    assert(syntax <= FORM_ENV);
    return syntaxes[syntax].name;
}

static bool size_check(struct tree *tree, size_t n)
{
    return n <= BYTES_MAX || tree_fail(tree, 0, 0, "the document has more than 1 GiB");
}

bool tree_read_text(struct tree *tree, const char *bytes, size_t n)
{
    assert(tree->syntax != FORM_NONE && tree->syntax <= FORM_ENV);
    return size_check(tree, n) && syntaxes[tree->syntax].read(tree, n > 0 ? bytes : "", n);
}

/* Parses and compiles a schema. Copies the text first, because the result points into it. */
static bool load_schema(struct form_schema *schema, const char *text, size_t n)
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

static enum form_result schema_new(const char *text, size_t n, bool is_hurried,
                                   struct form_schema **ret_schema, struct form_fault *ret_fault)
{
    struct form_schema *schema = calloc(1, sizeof(*schema));

    if (schema == NULL) {
        tree_fail_memory(&(struct tree){.fault = ret_fault});
        return FORM_NO_MEMORY;
    }
    struct tree *tree = &schema->tree;
    tree->fault = ret_fault;
    schema->patterns.is_hurried = is_hurried;
    if (!load_schema(schema, text, n)) {
        const enum form_result result = tree_failure(tree);
        form_schema_free(schema);
        return result;
    }
    tree->fault = NULL;
    *ret_schema = schema;
    return FORM_FITS;
}

enum form_result form_schema_new(const char *text, size_t n, struct form_schema **ret_schema,
                                 struct form_fault *ret_fault)
{
    return schema_new(text, n, false, ret_schema, ret_fault);
}

enum form_result form_schema_new_quickly(const char *text, size_t n,
                                         struct form_schema **ret_schema,
                                         struct form_fault *ret_fault)
{
    return schema_new(text, n, true, ret_schema, ret_fault);
}

size_t form_schema_bytes(const struct form_schema *schema)
{
    const struct tree *tree = &schema->tree;

    return tree->blocks_bytes + tree->open_capacity * sizeof(*tree->open) + schema->patterns.bytes;
}

void form_schema_free(struct form_schema *schema)
{
    if (schema != NULL) {
        patterns_free(&schema->patterns);
        tree_free(&schema->tree);
        free(schema);
    }
}

void form_doubt(enum form_syntax syntax, const void *value, size_t n, form_tell *tell)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = syntax, .tell = tell};

    (void)tree_read_text(&tree, value, n);
    tree_free(&tree);
}

bool form_known_accepts(struct form_known *known, const struct form_fault *fault)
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

enum form_result form_check(enum form_syntax syntax, const struct form_schema *schema,
                            const void *value, size_t n, struct form_fault *ret_fault)
{
    return form_check_beyond(syntax, schema, NULL, value, n, ret_fault);
}

enum form_result form_check_beyond(enum form_syntax syntax, const struct form_schema *schema,
                                   struct form_known *known, const void *value, size_t n,
                                   struct form_fault *ret_fault)
{
    struct tree tree = {.fault = ret_fault, .known = known, .syntax = syntax};

    if (syntax == FORM_NONE) {
        return FORM_FITS;
    }
    const bool fits =
        tree_read_text(&tree, value, n) && (schema == NULL || schema_validate(schema, &tree));
    tree_free(&tree);
    return fits ? FORM_FITS : tree_failure(&tree);
}
