/* tierkv import --from-etcd and --from-consul. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_IMPORT_H
#define TIERKV_CLIENT_CLI_IMPORT_IMPORT_H

#include "client/cli/cli.h"

/* Copies the keys of another store, and with --follow also its changes. An exit code. */
int import_copy(struct cli *cli);

#endif
