/* An import splits a JSON, YAML, .properties or .env file into keys. The server checks each of them alone. What only
 * the whole can break, such as a missing name, is checked here. */
#ifndef TIERKV_CLIENT_CLI_RULES_DOCUMENT_H
#define TIERKV_CLIENT_CLI_RULES_DOCUMENT_H

#include "client/cli/files/input.h"

/* Whether the input is a folder of whole files. It is not if the rules find fields in it and no document, or if
 * everything beside its documents is already stored as a field. */
bool document_has_files(struct cli *cli, const struct input *input);
/* Checks the document that each rule's fields would make after the import, and warns about
 * files that some parsers cannot read. CLI_REFUSED: a rule would be broken. Failures are reported. */
int document_check(struct cli *cli, const struct input *input);
/* After a rule has refused a value: explains that the values are checked one by one. */
void document_explain(const struct input *input);

#endif
