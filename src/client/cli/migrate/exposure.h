/* Keeps an import or export from copying protected keys into a store that anybody can read. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_EXPOSURE_H
#define TIERKV_CLIENT_CLI_MIGRATE_EXPOSURE_H

#include "client/cli/migrate/target.h"

/* Returns CLI_REFUSED if the target is less protected than the source, unless the user has passed
 * --allow-open. `other` is the client for etcd or Consul, which must have answered already. Returns
 * an exit code, and prints its errors. */
int exposure_check(struct target *target, const struct source *other);

#endif
