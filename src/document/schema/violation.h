/* Reports that a value violates `type`, `const` or `enum`. A message shows what the schema demands,
 * but reveals only the type of the value. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_VIOLATION_H
#define TIERKV_DOCUMENT_SCHEMA_VIOLATION_H

#include "document/schema/schema.h"

#define VIOLATION_SHOWN_BYTES_MAX 100 /* The most that a message quotes from a schema */

/* Returns a hint to append to the error message about a string, or "". The hint names a cause that
 * is easy to overlook, such as a trailing newline. */
const char *violation_remark(const struct walk *walk, const struct tree_node *node);
/* Reports that the value has none of the allowed `types`, and returns false. */
bool violation_of_type(struct walk *walk, unsigned types, const struct walk_spot *spot);
/* Reports a violation of `const` or `enum`, and returns false. The message lists as many allowed
 * values as it may quote. */
bool violation_of_constant(struct walk *walk, const struct schema_clause *clause,
                           const struct walk_spot *spot, const char *message);
/* If the node is an array or object, and no value of the `const` or `enum` clause has that type,
 * returns the set of the types that these values have. Otherwise returns 0. */
unsigned violation_other_types(struct walk *walk, const struct schema_clause *clause,
                               const struct tree_node *node);

#endif
