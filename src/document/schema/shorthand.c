/* Recognizes dotted names, placeholders and Spring's profile documents in configuration files. See
 * shorthand.h. */
#include "document/schema/shorthand.h"

#include "base/text.h"

#include <ctype.h>

#define SECTION_BYTES_MAX 256

bool shorthand_describes(struct walk *walk, const struct schema *schema,
                         bool (*test)(struct walk *walk, const struct schema_clause *clause,
                                      const struct tree_node *member),
                         const struct tree_node *member)
{
    bool does = false;

    if (schema == NULL || walk->depth == WALK_DEPTH_MAX || !walk_spend(walk, 1)) {
        return false;
    }
    walk->depth++;
    for (const struct schema_clause *clause = schema->clauses; clause != NULL && !does;
         clause = clause->next) {
        const enum keyword keyword = clause->keyword;
        const bool stays = keyword == KEYWORD_REF || keyword == KEYWORD_THEN ||
                           keyword == KEYWORD_ELSE ||
                           (keyword >= KEYWORD_ALL_OF && keyword <= KEYWORD_ONE_OF);
        if (test != NULL) {
            does = test(walk, clause, member);
        } else {
            does = schema_clause_is_about_members(clause);
        }
        for (size_t i = 0; stays && i < clause->n_schemas && !does; i++) {
            does = shorthand_describes(walk, clause->schemas[i], test, member);
        }
    }
    walk->depth--;
    return does;
}

const struct tree_node *shorthand_section(struct walk *walk, const struct schema_clause *properties,
                                          const struct tree_node *member)
{
    const struct tree_node *names = properties->value;

    for (size_t n = member->name_len < SECTION_BYTES_MAX ? member->name_len : SECTION_BYTES_MAX;
         n > 0; n--) {
        /* A slash separates levels only in the flat formats, .properties and .env. In YAML it is
         * part of a name, as in kubernetes.io/name. */
        const bool parts =
            shorthand_parts_at(member, n) && (member->name[n] == '.' || tree_is_flat(walk->tree));
        const struct tree_node *section =
            parts && walk_spend(walk, 1) ? tree_find(names, member->name, n) : NULL;
        if (section != NULL &&
            shorthand_describes(walk, properties->schemas[section - names->members], NULL, NULL)) {
            return section;
        }
    }
    return NULL;
}

bool shorthand_is_placeholder(const struct tree_node *node, struct tree_node *ret_default)
{
    if (node->kind != TREE_STRING || node->is_text || !text_begins(node->text, node->n, "${") ||
        node->text[node->n - 1] != '}') {
        return false;
    }
    const char *at = node->text + 2, *end = node->text + node->n - 1;
    while (isalnum((unsigned char)*at) || *at == '_' || *at == '.' || *at == '-') {
        at++;
    }
    if (at == node->text + 2 || (at < end && *at != ':')) {
        return false;
    }
    /* The default is the text after the colon. It is empty for ${NAME}, and for ${NAME:?text},
     * whose text is an error message. */
    *ret_default = *node;
    ret_default->text = at == end || at[1] == '?' ? end : at + 1;
    ret_default->n = (uint32_t)(end - ret_default->text);
    return true;
}

/* Returns whether the object has a value under this dotted name, in any nesting: "a.b" finds both
 * {"a.b": 1} and {"a": {"b": 1}}. */
static bool has_setting(const struct tree_node *object, const char *name)
{
    for (const char *dot = strchr(name, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        const struct tree_node *inner = tree_find(object, name, (size_t)(dot - name));
        if (inner != NULL && has_setting(inner, dot + 1)) {
            return true;
        }
    }
    const struct tree_node *value = tree_find(object, name, strlen(name));
    return value != NULL && value->kind != TREE_OBJECT && value->kind != TREE_NULL;
}

/* Returns whether the object has a value whose full dotted name begins with `prefix`. The prefix
 * must end with a dot. */
static bool has_setting_below(const struct tree_node *object, const char *prefix)
{
    const size_t n = strlen(prefix);
    for (size_t i = 0; object->kind == TREE_OBJECT && i < object->n; i++) {
        const struct tree_node *member = &object->members[i];
        const size_t len = member->name_len;
        if (len >= n ? memcmp(member->name, prefix, n) == 0 && member->kind != TREE_NULL
                     : prefix[len] == '.' && memcmp(member->name, prefix, len) == 0 &&
                           has_setting_below(member, prefix + len + 1)) {
            return true;
        }
    }
    return false;
}

bool shorthand_is_overlay(const struct tree_node *document)
{
    return has_setting_below(document, "spring.config.activate.") ||
           has_setting(document, "spring.profiles");
}
