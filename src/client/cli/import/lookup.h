/* Reads many keys of the cluster with few requests. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_LOOKUP_H
#define TIERKV_CLIENT_CLI_IMPORT_LOOKUP_H

#include "client/cli/import/target.h"

/* Reads the cluster's current value and attributes for the key of changes[i] into stored[i]. The
 * entry of a missing key is left as it is. This is the `look_up` callback of struct target_type.
 * Returns an exit code. */
int lookup_run(struct target *target, const struct tierkv_row *changes, struct tierkv_row *stored,
               size_t n_all);

#endif
