/* See form.h. Each syntax has a reader that builds the same kind of tree. */
#include "base/form/form.h"

#include "base/form/tree.h"

#include <assert.h>
#include <string.h>

static const struct {
    const char *name;
    tree_reader *read;
} syntaxes[] = {
    [FORM_NONE] = {"none", NULL}, [FORM_JSON] = {"json", tree_read_json},
    [FORM_YAML] = {"yaml", NULL}, [FORM_PROPERTIES] = {"properties", NULL},
    [FORM_ENV] = {"env", NULL},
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

enum form_result form_schema_new(const char *text, size_t n, struct form_schema **ret_schema,
                                 struct form_fault *ret_fault)
{
    (void)text, (void)n, (void)ret_schema;
    *ret_fault = (struct form_fault){.message = "schemas cannot be checked"};
    return FORM_BROKEN;
}

void form_schema_free(struct form_schema *schema)
{
    assert(schema == NULL);
}

enum form_result form_check(enum form_syntax syntax, const struct form_schema *schema,
                            const void *value, size_t n, struct form_fault *ret_fault)
{
    struct tree tree = {.fault = ret_fault};

    assert(syntax <= FORM_ENV && schema == NULL);
    if (syntax == FORM_NONE) {
        return FORM_FITS;
    }
    const bool fits = syntaxes[syntax].read != NULL
                          ? syntaxes[syntax].read(&tree, n > 0 ? value : "", n)
                          : tree_fail(&tree, 0, 0, "this format cannot be checked");
    tree_free(&tree);
    return fits ? FORM_FITS : tree.is_out_of_memory ? FORM_NO_MEMORY : FORM_BROKEN;
}
