/* The entry points of `tierkv import --from-etcd`, `tierkv import --from-consul` and `tierkv export
 * --to-etcd`. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_IMPORT_H
#define TIERKV_CLIENT_CLI_MIGRATE_IMPORT_H

#include "client/cli/cli.h"

/* Copies the keys of etcd or Consul into the cluster, and with --follow also their later changes.
 * Returns an exit code. */
int import_copy(struct cli *cli);
/* Runs `tierkv export --to-etcd`, which copies the cluster's keys. Returns an exit code. */
int import_export_copy(struct cli *cli, char **arguments, int n);

#endif
