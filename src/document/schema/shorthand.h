/* Recognizes three shorthands of configuration files that JSON Schema does not know. Private to
 * this folder.
 *
 * - A dotted name, such as server.port, stands for nested objects.
 * - A placeholder, such as ${PORT:8080}, stands for a value.
 * - An overlay is an incomplete document that Spring merges into another, such as for a profile.
 *
 * schema.h defines "clause". A "member" is a name with its value in an object of the document.
 */
#ifndef TIERKV_DOCUMENT_SCHEMA_SHORTHAND_H
#define TIERKV_DOCUMENT_SCHEMA_SHORTHAND_H

#include "document/schema/schema.h"

/* Returns whether the member's name has a separator at offset `n`. A slash counts like a dot,
 * because `tierkv import` joins nested names with slashes. */
static inline bool shorthand_parts_at(const struct tree_node *member, size_t n)
{
    return n < member->name_len && (member->name[n] == '.' || member->name[n] == '/');
}

/* Returns whether `test` accepts any keyword of the schema. Also searches the subschemas that apply
 * to the same value: those of $ref, allOf, anyOf, oneOf, then and else. `member` is passed to
 * `test`. If `test` is NULL, looks for properties, patternProperties or additionalProperties. */
bool shorthand_describes(struct walk *walk, const struct schema *schema,
                         bool (*test)(struct walk *walk, const struct schema_clause *clause,
                                      const struct tree_node *member),
                         const struct tree_node *member);
/* Finds the object to which a dotted name belongs: for the member server.port, returns the entry
 * `server` of the clause `properties`. The longest prefix whose schema describes members wins.
 * Returns NULL if there is none. */
const struct tree_node *shorthand_section(struct walk *walk, const struct schema_clause *properties,
                                          const struct tree_node *member);

/* Returns whether the whole string is ${NAME} or ${NAME:DEFAULT}. If so, *ret_default is a string
 * node with the default, which may be empty. */
bool shorthand_is_placeholder(const struct tree_node *node, struct tree_node *ret_default);
/* Whether Spring merges the document into another one. */
bool shorthand_is_overlay(const struct tree_node *document);

#endif
