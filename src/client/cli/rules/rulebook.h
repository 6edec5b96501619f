/* The cluster's rules, as far as the user may see them: objects as in GET /rules. A command reads them once, when it
 * first needs them. A node before 0.4 has none. */
#ifndef TIERKV_CLIENT_CLI_RULES_RULEBOOK_H
#define TIERKV_CLIENT_CLI_RULES_RULEBOOK_H

#include "base/form/form.h"
#include "client/cli/cli.h"

#include <jansson.h>

/* The array, borrowed. NULL: the rules cannot be read, and the user was warned. */
const json_t *rulebook_read(struct cli *cli);
/* Whether the key's values must not be printed. In doubt they must not, unless --show-secrets. */
bool rulebook_hides(struct cli *cli, const void *key, size_t key_len);
#define RULEBOOK_MASK "(secret)"

bool rulebook_matches(const json_t *rule, const void *key, size_t key_len);
/* What a key counts against a rule's `bytes`. */
uint64_t rulebook_charge(size_t key_len, uint64_t value_len);

/* The form that a rule demands. */
struct rulebook_form {
    enum form_syntax syntax;    /* FORM_NONE: it demands none */
    struct form_schema *schema; /* May be NULL. Call form_schema_free() */
};
/* An exit code; failures are reported. */
int rulebook_form_read(const json_t *rule, struct rulebook_form *ret_form);
/* Writes the place, the message and a newline. */
void rulebook_fault_write(FILE *out, const struct form_fault *fault);

#endif
