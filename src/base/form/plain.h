/* The last resort for a new key, if neither the writer, the schema nor the store says what it is. Private to this
 * folder. */
#ifndef TIERKV_BASE_FORM_PLAIN_H
#define TIERKV_BASE_FORM_PLAIN_H

#include "base/form/rule.h"

/* Whether the value is an array of JSON, a PEM block, or one line that does not begin like a document. An empty value
 * and a final line end count only under a suffix, where a file would not be checked at all. */
bool plain_is_value(const struct form_rule *rule, const struct form_key *key);
/* Whether the key has the format's extension, or the value is markup or has a byte-order mark. */
bool plain_is_file(const struct form_rule *rule, const struct form_key *key);
/* The length of the name to which the line gives a value, in any format. 0: there is none. */
size_t plain_name_find(const char *line, const char *end, const char **ret_name);

#endif
