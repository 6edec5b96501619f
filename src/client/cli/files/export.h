/* tierkv export with --format or --to: writes a prefix as files that tierkv import can read back.
 */
#ifndef TIERKV_CLIENT_CLI_FILES_EXPORT_H
#define TIERKV_CLIENT_CLI_FILES_EXPORT_H

#include "client/cli/cli.h"

/* Exports the keys below `folder`, from cli_folder(). Prints any error, and returns an exit code. */
int export_files(struct cli *cli, const char *folder);

#endif
