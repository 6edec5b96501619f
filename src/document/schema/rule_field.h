/* Finds a key's path, and validates the key as the field at that path. rule.c defines "field", "path"
 * and "format flags". Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_RULE_FIELD_H
#define TIERKV_DOCUMENT_SCHEMA_RULE_FIELD_H

#include "document/schema/rule.h"
#include "document/schema/schema.h"

/* Stores the key's path in ret_path->name. If a file had several documents, the keys of document N
 * (from 2 on) have an extra path segment "---N/", which is skipped. Returns false if the key has no
 * path, or the path is not UTF-8. */
bool rule_field_path(const struct document_rule *rule, const struct document_key *key,
                     struct tree_node *ret_path);
/* Validates the key as a field; this is the only place that decides a field's type. Tries the text
 * as a typed value first, and then as a string. On success stores the accepted interpretation in
 * *ret_reading, unless that is NULL. */
bool rule_field_fits(const struct document_rule *rule, const struct document_key *key,
                     struct walk *walk, struct document_reading *ret_reading);

#endif
