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

#endif
