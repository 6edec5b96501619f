/* The cluster's rules, as far as the user may see them: objects as in GET /rules. A command reads them once, when it
 * first needs them. A node before 0.4 has none. */
#ifndef TIERKV_CLIENT_CLI_RULES_RULEBOOK_H
#define TIERKV_CLIENT_CLI_RULES_RULEBOOK_H

#include "base/form/rule.h"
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

/* Whether the key may be a document or a field of the rule. */
bool rulebook_may_check(const json_t *rule, const void *key, size_t key_len);
/* The length of a byte-order mark that a rule would refuse, or 0. Tells the user that it is dropped. */
size_t rulebook_mark_drop(struct cli *cli, const char *key, size_t key_len, const char *value,
                          size_t n);
/* A copy of the row that borrows its value, without such a mark. */
struct tierkv_row rulebook_unmarked(struct cli *cli, const struct tierkv_row *row);
/* These borrow the texts of their argument. The first leaves out the schema. */
struct form_rule rulebook_form(const json_t *rule);
struct form_key rulebook_key(const struct tierkv_row *row);
/* With the schema: call form_schema_free(). An exit code; failures are reported. */
int rulebook_form_read(const json_t *rule, struct form_rule *ret_form);

/* Answers a rule's questions about the store as the server does. Keys that the user may not read count as absent. */
struct rulebook_store {
    struct cli *cli;
    bool checks_stored; /* The checked values are the stored ones */
    bool has_listed;
    char folder[256]; /* The last one that was listed, unless its name is longer */
    size_t folder_len;
    enum form_kind kind; /* Of the neighbours there */
};
void rulebook_store_attach(struct rulebook_store *store, struct form_rule *form);

/* Returns a function that prints doubts about the thing of this name, until the next call. It falls silent after a few. */
form_tell *rulebook_warner(const char *name);
/* Writes the place, the message and a newline. */
void rulebook_fault_write(FILE *out, const struct form_fault *fault);

#endif
