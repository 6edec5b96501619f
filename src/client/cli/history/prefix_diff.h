/* tierkv diff PREFIX PREFIX: how two folders of keys differ, such as two environments. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_PREFIX_DIFF_H
#define TIERKV_CLIENT_CLI_HISTORY_PREFIX_DIFF_H

#include "client/cli/cli.h"

/* Prints the differences, with "-" for the keys below `first` and "+" for those below `second`.
 * Returns an exit code, which is CLI_NO if something differs. Failures are reported. */
int prefix_diff(struct cli *cli, const char *first, const char *second);

#endif
