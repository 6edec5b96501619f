/* Assembles the keys that hold the *fields* of a document (document/schema/rule.h) into its text. The
 * command line does so to write a file. It and the server do so to check a whole schema. No I/O; any
 * thread may call. */
#ifndef TIERKV_DOCUMENT_SCHEMA_FIELDS_H
#define TIERKV_DOCUMENT_SCHEMA_FIELDS_H

#include "document/flat/syntax.h"
#include "document/schema/rule.h"

/* Appends a key as a setting, whose name lacks the key's first `skip` bytes. Returns the setting, or
 * NULL if out of memory. */
struct setting *fields_add(struct settings *settings, const struct document_key *key, size_t skip);
/* Gives the key's setting the type and nesting that the rule's schema wants. */
void fields_type_apply(const struct document_rule *rule, const struct document_key *key,
                       struct setting *setting);

/* Writes sorted settings as text, which the caller frees. Fails if the format cannot express a
 * setting; the error then names the setting. */
bool fields_write(syntax_writer *write, const struct settings *settings, char **ret_text,
                  size_t *ret_n, struct settings_format_error *ret_error);

/* Checks the document that the fields among `keys` make against the rule's schema. Keys without a
 * field make no document, and so fit. Fields that cannot be combined give DOCUMENT_BROKEN. */
enum document_result fields_check(const struct document_rule *rule, const struct document_key *keys,
                                  size_t n, struct document_fault *ret_fault);

#endif
