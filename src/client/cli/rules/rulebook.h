/* Gives commands access to the cluster's rules, as far as the user may see them. A *rule* sets a
 * format, schema, quota or secrecy for the keys with a given prefix and suffix. Here it is a JSON
 * object as in the response of GET /rules. A key may hold a whole file, or one *field* of a file
 * that was split into keys.
 *
 * A command fetches the rules once, when it first needs them.
 */
#ifndef TIERKV_CLIENT_CLI_RULES_RULEBOOK_H
#define TIERKV_CLIENT_CLI_RULES_RULEBOOK_H

#include "client/cli/cli.h"
#include "client/cli/rules/rule_index.h"
#include "document/schema/rule.h"

#include <jansson.h>

/* Returns the array of rules, which `cli` owns. Returns NULL if they cannot be read; the first call
 * then prints a warning. */
const json_t *rulebook_read(struct cli *cli);
/* Begins a search among the rules of rulebook_read(). */
struct rule_index_search rulebook_search(struct cli *cli, const void *key, size_t key_len);
/* Reads the rules for a command that must not go on without them. Returns an exit code. */
int rulebook_require(struct cli *cli);
/* Whether the key's values must not be printed, because a rule makes them secret or the rules
 * cannot be read. A key in a further document, such as app/---2/password, is hidden like
 * app/password. Always false with --show-secrets. */
bool rulebook_hides(struct cli *cli, const void *key, size_t key_len);
#define RULEBOOK_MASK "(secret)"

bool rulebook_matches(const json_t *rule, const void *key, size_t key_len);
/* Whether the rule limits bytes or keys. */
bool rulebook_has_quota(const json_t *rule);
/* Whether any rule of the array does. */
bool rulebook_has_quotas(const json_t *rules);
/* Returns how many bytes a key and its value use of a rule's quota. */
uint64_t rulebook_charge(size_t key_len, uint64_t value_len);

/* Whether the rule's format may apply to the key, either as a whole document or as one field of a
 * document. */
bool rulebook_may_check(const json_t *rule, const void *key, size_t key_len);
/* If the value begins with a byte-order mark that a rule would refuse, tells the user that the mark
 * is dropped, and returns its length for the caller to skip. Otherwise returns 0. */
size_t rulebook_mark_drop(struct cli *cli, const char *key, size_t key_len, const char *value,
                          size_t n);
/* Returns a shallow copy of `row` whose value omits a byte-order mark that a rule would refuse. */
struct tierkv_row rulebook_unmarked(struct cli *cli, const struct tierkv_row *row);
/* These two functions convert a JSON rule and a stored key into the structs that the validator
 * (document/schema/rule.h) takes. The results borrow the strings of the argument.
 * rulebook_document_rule() leaves out the schema. */
struct document_rule rulebook_document_rule(const json_t *rule);
struct document_key rulebook_key(const struct tierkv_row *row);
/* Like rulebook_document_rule(), but also compiles the schema, which the caller frees with
 * document_schema_free(). Returns an exit code, and prints errors. */
int rulebook_document_rule_read(const json_t *rule, struct document_rule *ret_document_rule);

/* The validator must know whether a key holds a whole file or one field. It asks the callback
 * document_rule.store_ask, which looks at the keys stored in the cluster, as the server does. This
 * struct is the state of that callback. Keys that the user may not read count as absent. */
struct rulebook_store {
    struct cli *cli;
    bool checks_stored; /* The values being checked are already stored, not about to be written */
    bool has_listed;
    char folder[256]; /* The folder that was listed last; a longer name is not cached */
    size_t folder_len;
    enum document_kind kind; /* Whether the keys in `folder` are files or fields */
};
void rulebook_store_attach(struct rulebook_store *store, struct document_rule *document_rule);

/* Returns a callback that prints warnings about the file, key or schema called `name`. The name
 * applies until the next call. A process prints only a limited number of these warnings. */
document_tell *rulebook_warner(const char *name);
/* Prints the rest of an error line about an invalid value: where in the value the error is, the
 * validator's message, and a newline. */
void rulebook_fault_write(FILE *out, const struct document_fault *fault);

#endif
