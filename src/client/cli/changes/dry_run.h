/* Sends the puts and deletes of a change set to the server as dry runs, with their real values. The
 * server checks rights, limits and rules (the formats, schemas and quotas set for key prefixes),
 * but writes nothing. */
#ifndef TIERKV_CLIENT_CLI_CHANGES_DRY_RUN_H
#define TIERKV_CLIENT_CLI_CHANGES_DRY_RUN_H

#include "client/cli/changes/change_set.h"

/* Makes a dry run of each transaction of the change set, and names all refused values. Then checks
 * the sum of the transactions against the quotas. Returns an exit code; failures are reported. */
int dry_run_send(const struct change_set *change_set);

/* Returns whether the last request failed for a missing right, and the command may continue anyway.
 * That is so with --dry-run, unless --need-write was given. */
bool dry_run_lacks_right(const struct cli *cli);
/* Checks the change set on the client, after dry_run_lacks_right() has returned true. Checks what a
 * user with read access can check, and warns about the rest. Returns an exit code; failures are
 * reported. */
int dry_run_send_alone(const struct change_set *change_set);

#endif
