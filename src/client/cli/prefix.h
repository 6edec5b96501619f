/* Protects against a forgotten slash: the prefix "shop" matches shop/, but also shopping/. */
#ifndef TIERKV_CLIENT_CLI_PREFIX_H
#define TIERKV_CLIENT_CLI_PREFIX_H

#include "client/cli/cli.h"

/* Every command that deletes, erases, undoes or grants by a prefix calls this first. Refuses a
 * prefix that ends within a name, unless --force is given. That is each prefix to which
 * cli_folder() adds a slash. Returns an exit code. */
int prefix_check(const struct cli *cli, const char *prefix);
/* The same for the prefix that a file of tierkv export has recorded. */
int prefix_of_dump_check(const struct cli *cli, const char *prefix);
/* The same for a prefix of service names, which have no folders. */
int prefix_of_services_check(const struct cli *cli, const char *prefix);
/* Whether it is certain that neither the store nor its history has a key with the prefix. */
bool prefix_is_unknown(const struct cli *cli, const char *prefix);
/* Names the prefix with each separator that follows it in a present or recently deleted key. */
void prefix_separators_advise(const struct cli *cli, const char *prefix);

enum prefix_finding { PREFIX_FOUND, PREFIX_ABSENT, PREFIX_UNKNOWN };

/* Looks for a change of a key with the prefix, in at most so many pages of the history. An erasure
 * does not alter the answer, because the history keeps the last change of a key. */
enum prefix_finding prefix_history_search(const struct cli *cli, const char *prefix,
                                          size_t n_pages_max);

#endif
