/* tierkv history --prefix: the revisions that have changed the keys of a prefix. */
#ifndef TIERKV_CLIENT_CLI_PREFIX_HISTORY_H
#define TIERKV_CLIENT_CLI_PREFIX_HISTORY_H

#include "client/cli/cli.h"

/* Prints the newest revisions, as --limit, --before and --author select them. Returns an exit code, which is
 * CLI_NO if the whole history has no such revision. Failures are reported. */
int prefix_history(struct cli *cli, const char *prefix);

#endif
