/* What configuration files write in place of what a schema describes: server.port for nested names, ${PORT:8080} for
 * a value, and an overlay for a whole document. Private to this folder. */
#ifndef TIERKV_BASE_FORM_SPELLING_H
#define TIERKV_BASE_FORM_SPELLING_H

#include "base/form/schema.h"

/* Whether a dotted name may go on after these `n` bytes of it. An import makes slashes in place of dots. */
static inline bool spelling_parts_at(const struct tree_node *member, size_t n)
{
    return n < member->name_len && (member->name[n] == '.' || member->name[n] == '/');
}

/* Whether the schema, or one that applies to the same value, has a keyword that `test` accepts. NULL accepts
 * those about members. */
bool spelling_describes(struct walk *walk, const struct schema *schema,
                        bool (*test)(struct walk *walk, const struct clause *clause,
                                     const struct tree_node *member),
                        const struct tree_node *member);
/* The member of a clause `properties` that describes the object in which a dotted name goes on. Or NULL. */
const struct tree_node *spelling_section(struct walk *walk, const struct clause *properties,
                                         const struct tree_node *member);

/* Whether the whole string is ${NAME} or ${NAME:DEFAULT}. *ret_default is then a string, which may be empty. */
bool spelling_is_placeholder(const struct tree_node *node, struct tree_node *ret_default);
/* Whether Spring merges the document into another one. */
bool spelling_is_overlay(const struct tree_node *document);

#endif
