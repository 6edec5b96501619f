/* Checks an imported file (a *document*) as a whole against the cluster's *rules*, which may demand
 * a format and a schema for the keys under a prefix. An import splits a JSON, YAML, .properties or
 * .env file into one key for each *field*, and the server checks each key alone. So the server
 * cannot detect errors such as a missing required field. */
#ifndef TIERKV_CLIENT_CLI_RULES_DOCUMENT_H
#define TIERKV_CLIENT_CLI_RULES_DOCUMENT_H

#include "client/cli/files/input.h"

/* Whether the input is a folder whose entries are whole documents, as opposed to single fields.
 * Returns false if the rules find fields in the folder but no document, or if all entries other
 * than documents are already stored as fields. */
bool document_has_files(struct cli *cli, const struct input *input);
/* For each rule, validates the document that its fields would form after the import. Also warns
 * about files that some parsers cannot read. Returns CLI_REFUSED if a rule would be violated.
 * Prints errors. */
int document_check(struct cli *cli, const struct input *input);
/* Prints a hint that rules check each key of a split file separately. Call it after a rule has
 * refused a value. */
void document_explain(const struct input *input);

#endif
