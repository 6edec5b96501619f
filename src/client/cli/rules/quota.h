/* Sums the steps of a plan against the quotas. The server judges each dry run alone, so it cannot. */
#ifndef TIERKV_CLIENT_CLI_RULES_QUOTA_H
#define TIERKV_CLIENT_CLI_RULES_QUOTA_H

#include "client/cli/plan.h"

/* CLI_REFUSED: a step would end above a quota. Or the sum cannot be made, and a step alone
 * `lacks_room`. Sets `deletes_first` if the order of the keys does not fit. Failures are reported. */
int quota_check(const struct plan *plan, bool lacks_room);

#endif
