/* Sends the puts and deletes of a change set to the server as dry runs, with their real values. The
 * server checks rights, limits and rules (the formats, schemas and quotas set for key prefixes),
 * but writes nothing. */
#ifndef TIERKV_CLIENT_CLI_CHANGES_DRY_RUN_H
#define TIERKV_CLIENT_CLI_CHANGES_DRY_RUN_H

#include "client/cli/changes/change_set.h"

/* Makes a dry run of each transaction of the change set, and names all refused values. Then checks
 * the sum of the transactions against the quotas. Returns an exit code; failures are reported. */
int dry_run_send(const struct change_set *change_set);

/* If the last request failed for a missing right, --dry-run may go on without it, unless --need-write
 * was given. Then this warns, sets changes->assumes_write and returns true, but only once. The caller
 * repeats the request. */
bool dry_run_assume_write(struct changes *changes);

#endif
