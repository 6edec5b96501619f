/* Finds rollouts whose plans the user may not read, by the reports of their hosts. Such a rollout
 * cannot be aborted, and may undo an import or rollback later. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_HIDDEN_RIVALS_H
#define TIERKV_CLIENT_CLI_ROLLOUT_HIDDEN_RIVALS_H

#include "client/cli/rollout/rivals.h"

/* Call this after the command's write. If the user may not read the rollouts of the scope, and
 * one of its hosts keeps a rollout's candidate, prints an error. Returns an exit code. */
int hidden_rivals_check(const struct rivals *rivals, bool has_written);

#endif
