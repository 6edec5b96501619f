/* Words the errors about a value's type and about constants. See violation.h. */
#include "document/schema/violation.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

const char *violation_remark(const struct walk *walk, const struct tree_node *node)
{
    if (walk->n_trials > 0 || node->kind != TREE_STRING || node->n == 0) {
        return "";
    }
    if (isspace((unsigned char)node->text[node->n - 1])) {
        return "; the value ends with white space, such as a newline";
    }
    return walk->tree->syntax == DOCUMENT_JSON || memmem(node->text, node->n, "${", 2) == NULL ? ""
           : node->is_text ? "; its ${...} is plain text here, as in single quotes"
                           : "; the value has a reference ${...}, which the check cannot expand";
}

bool violation_of_type(struct walk *walk, unsigned types, const struct walk_spot *spot)
{
    char names[96] = "";

    for (size_t i = 0, n = 0; walk->n_trials == 0 && types >> i != 0; i++) {
        if ((types >> i & 1) != 0) {
            n += (size_t)snprintf(names + n, sizeof(names) - n, "%s%s", n > 0 ? " or " : "",
                                  keyword_type_names[i]);
        }
    }
    walk_fail(walk, spot, "must have the type %s, not %s%s", names,
              keyword_type_names[spot->node->kind], violation_remark(walk, spot->node));
    walk->miss.kind = WALK_MISS_TYPE;
    walk->miss.types = types;
    return false;
}

/* Returns the values that a `const` or `enum` clause allows, and their number in *ret_n. */
static const struct tree_node *constants_of(const struct schema_clause *clause, size_t *ret_n)
{
    *ret_n = clause->keyword == KEYWORD_ENUM ? clause->value->n : 1;
    return clause->keyword == KEYWORD_ENUM ? clause->value->members : clause->value;
}

unsigned violation_other_types(struct walk *walk, const struct schema_clause *clause,
                               const struct tree_node *node)
{
    size_t n;
    const struct tree_node *values = constants_of(clause, &n);
    unsigned types = 0;

    if (node->kind < TREE_ARRAY || !walk_spend(walk, n / WALK_STEP_BYTES)) {
        return 0;
    }
    for (size_t i = 0; i < n; i++) {
        types |= 1U << values[i].kind;
    }
    return (types >> node->kind & 1) == 0 ? types : 0;
}

/* Returns the text that stands for a value in an error message. Returns NULL for a string or a
 * number, which is shown with its own text. */
static const char *fixed_text_of(const struct tree_node *value)
{
    switch (value->kind) {
    case TREE_NULL:
        return "null";
    case TREE_BOOLEAN:
        return tree_is_true(value) ? "true" : "false";
    case TREE_ARRAY:
        return "[...]";
    case TREE_OBJECT:
        return "{...}";
    default:
        return NULL;
    }
}

bool violation_of_constant(struct walk *walk, const struct schema_clause *clause,
                           const struct walk_spot *spot, const char *message)
{
    char list[VIOLATION_SHOWN_BYTES_MAX + sizeof(", ...")] = "";
    size_t n_values;
    const struct tree_node *values = constants_of(clause, &n_values);

    for (size_t i = 0, n = 0; walk->n_trials == 0 && i < n_values; i++) {
        const struct tree_node *value = &values[i];
        const char *quote = value->kind == TREE_STRING ? "\"" : "", *comma = i > 0 ? "," : ":";
        const char *word = fixed_text_of(value);
        const size_t len = word != NULL ? strlen(word) : value->n;
        if (n + len + strlen(", \"\"") > VIOLATION_SHOWN_BYTES_MAX) {
            snprintf(list + n, sizeof(list) - n, "%s ...", comma);
            break;
        }
        n += (size_t)snprintf(list + n, sizeof(list) - n, "%s %s%.*s%s", comma, quote, (int)len,
                              word != NULL ? word : value->text, quote);
    }
    walk_fail(walk, spot, "%s%s%s", message, list, violation_remark(walk, spot->node));
    walk->miss.types = violation_other_types(walk, clause, spot->node);
    walk->miss.kind = walk->miss.types != 0 ? WALK_MISS_TYPE : WALK_MISS_CONSTANT;
    return false;
}
