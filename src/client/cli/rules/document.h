/* Checks an imported file (a *document*) as a whole against the cluster's *rules*, which may demand
 * a format and a schema for the keys under a prefix. An import splits a JSON, YAML, .properties or
 * .env file into one key for each *field*. A write checks each key alone, and so misses errors
 * such as a missing required field. */
#ifndef TIERKV_CLIENT_CLI_RULES_DOCUMENT_H
#define TIERKV_CLIENT_CLI_RULES_DOCUMENT_H

#include "client/cli/files/input.h"

/* Returns whether the import's input is a directory in which each file is a whole document, rather
 * than the value of one field. A directory counts as such, with two exceptions:
 * - According to the rules, it has fields but no document.
 * - It has a document and other files, and the cluster already stores all the others as fields. */
bool document_has_files(struct cli *cli, const struct input *input);
/* For each rule, has the server validate the document that the keys under the rule's prefix would make
 * after the import. Also warns about files that some parsers cannot read. Returns
 * CLI_REFUSED if a rule would be violated. Prints errors. */
int document_check(struct cli *cli, const struct input *input);
/* Prints a hint that rules check each key of a split file separately. Call it after a rule has
 * refused a value. */
void document_explain(const struct input *input);

#endif
