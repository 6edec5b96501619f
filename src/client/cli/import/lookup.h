/* Reads many keys of the cluster with few requests. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_LOOKUP_H
#define TIERKV_CLIENT_CLI_IMPORT_LOOKUP_H

#include "client/cli/import/target.h"

/* Reads the cluster's current row for each key of `changes` into `stored`. This is the `look_up`
 * callback of struct target_type, which has the full contract. Returns an exit code. */
int lookup_run(struct target *target, const struct tierkv_row *changes, struct tierkv_row *stored,
               size_t n_all);

#endif
