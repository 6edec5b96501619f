/* Maps between a nested JSON or YAML text and flat settings: {"a": {"b": 1}} is the setting a/b with
 * the value 1. An array is one value, stored as JSON. split.c reads, and nested.c writes. tree.h
 * defines "bare" and "mark". No I/O. */
#ifndef TIERKV_DOCUMENT_TREE_NESTED_H
#define TIERKV_DOCUMENT_TREE_NESTED_H

#include "document/flat/format_flags.h"
#include "document/flat/syntax.h"
#include "document/tree/quoting.h"
#include "document/tree/scalar.h"

syntax_reader document_read_json, document_read_yaml;
syntax_writer document_write_json, document_write_yaml;

/* Returns whether a stored array contains marks. Spaces count as marks only if the whole text is
 * exactly what tree_to_json() writes with `marks` set. */
bool nested_has_marks(const char *text, size_t n);
/* Returns the bit for a setting's `shape` field that makes an export restore this value's quoting:
 * SETTING_QUOTED (write quotes), SETTING_BARE (write none), or 0 if the default is right. */
uint32_t nested_shape(const struct tree_node *value);
/* Parses the setting's value if an export to JSON or YAML would treat it as an array. Otherwise
 * returns NULL. `tree` must be all zeros, and the caller frees it. */
struct tree_node *nested_list_parse(struct tree *tree, const struct setting *setting);
/* Returns whether the text is a JSON array, with any spacing. */
bool nested_is_array(const char *text, size_t n);
bool nested_is_empty_map(const struct setting *setting);
/* Returns whether the value is {}, [] or null. An export to JSON or YAML omits such a value if
 * there are keys below its name. */
bool nested_is_vacant(const struct setting *setting);
/* Returns whether the byte at `offset` in the setting's name is a slash that separates two levels
 * of nesting, as opposed to a slash inside the name of one JSON or YAML member. A slash between
 * square brackets is always inside a name. */
bool nested_opens_level(const struct setting *setting, size_t offset);
/* Returns whether a setting from JSON or YAML has a [ in one name and the matching ] in a deeper
 * one. An export joins these names into one. */
bool nested_loses_level(const struct setting *setting);
/* Returns whether the bits that describe the setting's name stay below SETTING_SINGLE_NAMES. */
bool nested_has_bits_for_quoting(const struct setting *setting);
/* Sets the value's type for JSON and YAML output: a string if `is_string`, and otherwise unquoted.
 */
void document_type_set(struct setting *setting, bool is_string);

#endif
