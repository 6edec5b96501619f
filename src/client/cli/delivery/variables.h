/* Turns keys into environment variables. The key db/host becomes DB_HOST. A key db_host that was
 * imported from a .env file becomes both db_host and DB_HOST. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_VARIABLES_H
#define TIERKV_CLIENT_CLI_DELIVERY_VARIABLES_H

#include "client/cli/delivery/snapshot.h"

/* Fills the empty list `variables` from the snapshot, sorted by name; later prefixes win. Prints
 * any error, and returns an exit code: CLI_NO if a key cannot be a variable. Free `variables` even
 * after a failure. */
int variables_make(const struct cli *cli, const struct snapshot *snapshot,
                   struct settings *variables);

#endif
