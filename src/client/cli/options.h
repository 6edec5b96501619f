/* Parses the options of tierkv, and prints their help. A verb is a subcommand, such as get or put.
 */
#ifndef TIERKV_CLIENT_CLI_OPTIONS_H
#define TIERKV_CLIENT_CLI_OPTIONS_H

#include "client/cli/cli.h"

/* Parses the options in `argv`, and may reorder `argv`. With `first_only`, stops at the first
 * argument that is not an option. `verb` is the subcommand, or NULL if it is not known yet. Returns
 * the index of the first non-option argument, or -1 after printing a usage error. */
int cli_options_read(struct cli *cli, int argc, char **argv, const struct cli_verb *verb,
                     bool first_only);

/* Checks that the verb accepts the options that stood before it. Returns CLI_OK, or CLI_USAGE after
 * printing an error. */
int cli_options_check_early(const struct cli_verb *verb);

/* Returns the name of the option number `index`, from 0, of those that the command line has. Returns
 * NULL after the last one. Leaves out the options that all verbs accept. */
const char *cli_option_given(size_t index);

/* Prints that the verb does not use the option. `mode` is an action of the verb, another option
 * with its hyphens, or "". Returns CLI_USAGE. */
int cli_option_refuse(const char *verb, const char *mode, const char *option);

/* Whether `word` is one of the space-separated `words`. */
bool cli_words_have(const char *words, const char *word);

/* Prints the help for the verb's own options. If `verb` is NULL, prints the help for the options
 * that all verbs accept. */
void cli_options_print(FILE *out, const struct cli_verb *verb);

/* Returns the argument of the last occurrence of this option ("" if it takes none), or NULL if it
 * was not given. This works only for options that have no field of their own, and are collected in
 * cli->items. */
const char *cli_item(const struct cli *cli, const char *option);

/* Prints a usage error that consists of `what` followed by `subject`. Returns CLI_USAGE. */
int cli_usage_error(const char *what, const char *subject);

/* Parses a positive decimal integer. Returns false for any other text. */
bool cli_number_read(const char *text, uint64_t *ret_number);
#define CLI_DAY_MS  UINT64_C(86400000)
#define CLI_YEAR_MS (366 * CLI_DAY_MS)
/* Parses a duration such as 500ms, 5s, 5 or 1m. Returns false if it is invalid, zero, or longer
 * than `most_ms`. */
bool cli_time_read(const char *text, uint64_t most_ms, uint64_t *ret_ms);

/* Prints the verb's options that start with `beginning`, one on each line, for shell completion. If
 * `verb` is NULL, considers only the options that all verbs accept. */
void cli_options_list(FILE *out, const struct cli_verb *verb, const char *beginning);

#endif
