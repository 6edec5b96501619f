/* Derives the types of values from a JSON Schema. A "rule" of the cluster may set such a schema for
 * the keys under a prefix. A stored value is only a string. When it is written into a JSON or YAML
 * file, it gets the type and nesting with which it passed the server's schema check. For example,
 * the password 123456 gets quotes if the schema demands a string. */
#ifndef TIERKV_CLIENT_CLI_RULES_FIELD_TYPES_H
#define TIERKV_CLIENT_CLI_RULES_FIELD_TYPES_H

#include "client/cli/cli.h"
#include "document/flat/settings.h"
#include "document/schema/rule.h"

#include <jansson.h>

/* The rules whose schema may apply to keys under one prefix. Zero it before use. */
struct field_types {
    json_t *answer;
    struct rule_index *index;
    struct document_rule
        *document_rules; /* One for each rule. It has no schema if the rule cannot apply */
    size_t n;
};

/* Fetches the rules for `prefix`, unless the output format has no types. Each call asks the server,
 * because rules may change while a command with --follow runs. Returns 0 or a TIERKV_ code; it is
 * no error if the node shows no rules. Call field_types_free() even after a failure. */
int field_types_read(struct cli *cli, const char *prefix, struct field_types *field_types);
void field_types_free(struct field_types *field_types);
/* Sets the type and nesting that the schemas require. `row` is a stored key, and `setting` is the entry
 * of the output file that was created from it. If an administrator's schema names the key, the schemas
 * of teams are skipped, since their types could break it. */
void field_types_apply_all(const struct field_types *field_types, const struct tierkv_row *row,
                           struct setting *setting);

#endif
