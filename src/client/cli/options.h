/* The command line of tierkv: its options, their help, and how they are read. */
#ifndef TIERKV_CLIENT_CLI_OPTIONS_H
#define TIERKV_CLIENT_CLI_OPTIONS_H

#include "client/cli/cli.h"

/* Reads options up to the end, or up to the first argument if `first_only`. Returns the index of the
 * first argument in argv, whose order may change. `verb` is NULL before it is known. Less than 0: the
 * command line is wrong, and the user was told. */
int cli_options_read(struct cli *cli, int argc, char **argv, const struct cli_verb *verb,
                     bool first_only);

/* Options before the verb are read without knowing it. False: the verb writes or deletes, and would ignore an
 * option. The user was told. */
bool cli_options_hold(const struct cli *cli, const struct cli_verb *verb);

/* Prints the options that a command takes beside those that all take; verb NULL: the latter. */
void cli_options_print(FILE *out, const struct cli_verb *verb);

/* The text of the last struct cli_item of this option; NULL: there is none. */
const char *cli_item(const struct cli *cli, const char *option);

/* For a wrong command line. Returns CLI_USAGE. */
int cli_usage_error(const char *what, const char *subject);

/* A whole number from 1 on. */
bool cli_number_read(const char *text, uint64_t *ret_number);
/* A time such as 500ms, 5s, 5 or 1m, up to `most_ms`. */
#define CLI_DAY_MS  UINT64_C(86400000)
#define CLI_YEAR_MS (366 * CLI_DAY_MS)
bool cli_time_read(const char *text, uint64_t most_ms, uint64_t *ret_ms);

/* Prints the options of a verb that begin so, one a line. verb NULL: those that all take. */
void cli_options_list(FILE *out, const struct cli_verb *verb, const char *beginning);

#endif
