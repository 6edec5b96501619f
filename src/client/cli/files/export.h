/* tierkv export with --format or --to: a prefix as files that import reads back. */
#ifndef TIERKV_CLIENT_CLI_FILES_EXPORT_H
#define TIERKV_CLIENT_CLI_FILES_EXPORT_H

#include "client/cli/cli.h"

/* An exit code; failures are reported. */
int export_files(struct cli *cli, const char *prefix);

#endif
