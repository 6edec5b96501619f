/* Builds the objects and lists that flat names and strings stand for, as Spring Boot does when it
 * binds properties. This needs a schema: only the schema tells whether "a.b" is one name, or the
 * member b of an object a. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_NESTING_H
#define TIERKV_DOCUMENT_SCHEMA_NESTING_H

#include "document/schema/schema.h"

/* Both functions below change the node in place. They allocate from `arena`, an empty tree that the
 * caller frees. `walk` is the state of the running validation, and counts its work. They return
 * false if no conversion applies, or if the validation has stopped at a limit. */

/* Groups members such as db.host and db.port into an object db, and urls[0] and urls[1] into an
 * array urls, where the schema expects that. The caller must not rely on the order of the resulting
 * members. */
bool nesting_group(struct walk *walk, const struct schema *schema, struct tree *arena,
                   struct tree_node *object);
/* Converts a string to a list, or an empty string to null, if the schema's `type` allows that but
 * not the string itself. */
bool nesting_split(struct walk *walk, const struct schema *schema, struct tree *arena,
                   struct tree_node *string);

#endif
