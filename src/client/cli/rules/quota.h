/* Checks a list of puts and deletes (a "plan") that is written in several transactions ("steps")
 * against the cluster's quotas. The server checks the dry run of each step alone, so the client
 * must add up the steps' sizes. */
#ifndef TIERKV_CLIENT_CLI_RULES_QUOTA_H
#define TIERKV_CLIENT_CLI_RULES_QUOTA_H

#include "client/cli/plan.h"

/* Checks that no step of the plan would exceed a quota. If the plan does not fit in key order, sets
 * `plan->changes->deletes_first` and checks again. Prints errors.
 *
 * Returns CLI_REFUSED if a quota would be exceeded. If the usage cannot be computed, `lacks_room`
 * decides: it tells whether the dry run of a single step has exceeded a quota.
 */
int quota_check(const struct plan *plan, bool lacks_room);

#endif
