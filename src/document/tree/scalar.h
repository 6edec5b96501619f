/* Tells the type of a scalar from its text. Each format has its own spellings: those of JSON are the
 * fewest, and those of YAML the most. No I/O. */
#ifndef TIERKV_DOCUMENT_TREE_SCALAR_H
#define TIERKV_DOCUMENT_TREE_SCALAR_H

#include "document/tree/tree.h"

/* Whether the text is a number, true, false or null of JSON. */
bool scalar_is_json(const char *text, size_t n);
/* Returns TREE_NUMBER or TREE_BOOLEAN if a string of .properties or .env can also be read as that
 * kind, and otherwise 0. */
uint8_t scalar_flat_kind(const char *text, size_t n);
/* Returns the kind of bare text by the core schema of YAML 1.2. A NUL must follow the text. */
enum tree_kind scalar_yaml_kind(const char *text, size_t n);
/* Returns "true", "false" or "null" for any of their spellings in YAML, such as True or ~. Returns
 * NULL for any other text. */
const char *scalar_yaml_word(const char *text, size_t n);
/* Returns 16 for a hexadecimal number such as 0x1F, 8 for an octal number such as 0o17, and
 * otherwise 0. A NUL must follow the text. */
unsigned scalar_yaml_radix(const char *text, size_t n);

#endif
