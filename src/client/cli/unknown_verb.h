/* The message for a command that tierkv does not have. */
#ifndef TIERKV_CLIENT_CLI_UNKNOWN_VERB_H
#define TIERKV_CLIENT_CLI_UNKNOWN_VERB_H

/* Prints on standard error that `name` is unknown, and what the user may have meant. Returns
 * CLI_USAGE. */
int unknown_verb_report(const char *name);

#endif
