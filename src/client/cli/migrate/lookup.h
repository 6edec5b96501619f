/* Reads many keys of the cluster with few requests. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_LOOKUP_H
#define TIERKV_CLIENT_CLI_MIGRATE_LOOKUP_H

#include "client/cli/migrate/target.h"

/* For each i below *n, reads the key of changes[i] from the cluster, and stores its current value
 * and attributes in stored[i]. If the cluster lacks the key, stored[i] is left as it is. Lowers *n
 * if the values are too large for one response. An import calls this, as the `look_up` callback of
 * struct target_type, before it writes the changes. Returns an exit code. */
int lookup_run(struct target *target, const struct tierkv_row *changes, struct tierkv_row *stored,
               size_t *n);

#endif
