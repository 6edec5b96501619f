/* Refuses the options that a verb accepts, but would ignore in the mode that the rest of the command
 * line selects. */
#ifndef TIERKV_CLIENT_CLI_OPTION_MODES_H
#define TIERKV_CLIENT_CLI_OPTION_MODES_H

#include "client/cli/cli.h"

/* Checks the parsed options. `action` is the verb's first argument, or "" if it has none. Returns
 * CLI_OK, or CLI_USAGE after printing an error that names the verb and the option. */
int option_modes_check(const struct cli_verb *verb, const char *action);

#endif
