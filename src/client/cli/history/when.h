/* Turns an argument that names a point of the history into a revision (base/when.h). */
#ifndef TIERKV_CLIENT_CLI_HISTORY_WHEN_H
#define TIERKV_CLIENT_CLI_HISTORY_WHEN_H

#include "client/cli/cli.h"

/* Returns a number as it is. For a time or an age it asks the cluster, and names the revision on
 * standard error. A command calls this once, and uses the revision for all its pages and retries.
 *
 * The revision is 0 for a time before the store's first write. `name` is the argument's name in
 * messages, such as "--since". Returns an exit code; failures are reported.
 */
int cli_when_resolve(struct cli *cli, const char *name, const char *text, uint64_t *ret_revision);
/* Like cli_when_resolve(), for a state to read or to return to. Refuses revision 0. */
int cli_when_resolve_state(struct cli *cli, const char *name, const char *text,
                           uint64_t *ret_revision);
/* Like cli_when_resolve(), for an exclusive end: a time gives the first revision after it. */
int cli_when_resolve_before(struct cli *cli, const char *name, const char *text,
                            uint64_t *ret_revision);

#endif
