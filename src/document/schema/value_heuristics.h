/* Heuristics that guess whether a new key holds a single value or a whole configuration file. A
 * "rule" demands a format and a JSON Schema for a set of keys, and checks these two kinds
 * differently. rule.c uses the heuristics if the client, the schema and the stored keys leave the
 * kind open. Private to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_VALUE_HEURISTICS_H
#define TIERKV_DOCUMENT_SCHEMA_VALUE_HEURISTICS_H

#include "document/schema/rule.h"

/* Returns whether the key's value looks like a single value: a JSON array, a PEM block, or one line
 * that does not begin like a document.
 *
 * A rule may select the files that it checks by a key suffix, such as .yaml. For such a rule, this
 * function sees only keys without the suffix, which would not be checked at all if they counted as
 * files. So the test is more generous then: it accepts a JSON array, and any single line of UTF-8,
 * even if that is empty or ends with a newline.
 */
bool value_heuristics_is_value(const struct document_rule *rule, const struct document_key *key);
/* Returns whether the key looks like a file: its name has the format's extension, or its value is
 * HTML or XML, or begins with a byte-order mark. */
bool value_heuristics_is_file(const struct document_rule *rule, const struct document_key *key);
/* Finds the name in a line such as "name: value" or "name=value", in any of the formats. Returns
 * the name's length, or 0 if the line assigns nothing. */
size_t value_heuristics_name_find(const char *line, const char *end, const char **ret_name);

#endif
