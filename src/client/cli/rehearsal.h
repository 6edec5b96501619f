/* Dry runs at the server, with the real values: rights, limits and rules. */
#ifndef TIERKV_CLIENT_CLI_REHEARSAL_H
#define TIERKV_CLIENT_CLI_REHEARSAL_H

#include "client/cli/plan.h"

/* Whether the last dry run has failed because the server has none, as before release 0.3. */
bool rehearsal_is_unknown(const struct tierkv_client *client);

/* Tries each step of a plan, and names all values that are refused. Then sums the steps against the quotas. A server
 * without dry runs passes. An exit code; failures are reported. */
int rehearsal_run(const struct plan *plan);

/* Whether the last request of a --dry-run has failed for a right that the user need not have. */
bool rehearsal_lacks_right(const struct cli *cli);
/* After that: checks what a reader can check, and warns about the rest. An exit code; failures are reported. */
int rehearsal_run_alone(const struct plan *plan);
/* For the files of a folder, which a server of release 0.5 may take for fields. The same results. */
int rehearsal_files_check(const struct plan *plan);

#endif
