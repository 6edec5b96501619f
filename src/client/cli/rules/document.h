/* An import splits a JSON, YAML, .properties or .env file into keys. So the server never sees that document, and a
 * rule for files such as *.json would guard nothing. */
#ifndef TIERKV_CLIENT_CLI_RULES_DOCUMENT_H
#define TIERKV_CLIENT_CLI_RULES_DOCUMENT_H

#include "client/cli/files/input.h"

/* Checks the file against each rule with a suffix that would match it as one key, and warns that its keys are not
 * guarded. CLI_REFUSED: it breaks one. Failures are reported. */
int document_check(struct cli *cli, const struct input *input);
/* After a rule has refused a value: explains that the values are checked one by one. */
void document_explain(const struct input *input);

#endif
