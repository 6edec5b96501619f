/* The objects and lists that flat names and texts stand for, as Spring binds them. Only a schema tells whether
 * a.b is one name or two. Private to this folder. */
#ifndef TIERKV_BASE_FORM_NESTING_H
#define TIERKV_BASE_FORM_NESTING_H

#include "base/form/schema.h"

/* Both build in `room`, an empty tree that the caller frees. False: the node stays as it is, or the walk has stopped. */

/* Joins the members such as a.b and a[0] into one member a, where the schema expects that. They are not sorted. */
bool nesting_group(struct walk *walk, const struct schema *schema, struct tree *room,
                   struct tree_node *object);
/* Reads a string as null or a list, if the schema's type wants that instead. */
bool nesting_split(struct walk *walk, const struct schema *schema, struct tree *room,
                   struct tree_node *string);

#endif
