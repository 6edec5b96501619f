/* tierkv import --from-etcd and --from-consul, and tierkv export --to-etcd. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_IMPORT_H
#define TIERKV_CLIENT_CLI_IMPORT_IMPORT_H

#include "client/cli/cli.h"

/* Copies the keys of another store, and with --follow also its changes. An exit code. */
int import_copy(struct cli *cli);
/* The same from the cluster into etcd. It checks the options. */
int export_copy(struct cli *cli, char **arguments, int n);

#endif
