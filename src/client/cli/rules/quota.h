/* Checks a change set that is written in several transactions ("steps") against the cluster's
 * quotas. The server checks the dry run of each step alone, so the client must add up the steps'
 * sizes. */
#ifndef TIERKV_CLIENT_CLI_RULES_QUOTA_H
#define TIERKV_CLIENT_CLI_RULES_QUOTA_H

#include "client/cli/changes/change_set.h"

/* Checks that no step of the change set would exceed a quota. If writing the changes in key order
 * would exceed one, sets `change_set->changes->deletes_first`, so that deletes come before puts,
 * and checks again. Prints errors.
 *
 * Returns CLI_REFUSED if a quota would be exceeded. `lacks_room` says that the server has refused
 * the dry run of some step because of a quota. If the client cannot compute the usage, that flag
 * decides the result.
 */
int quota_check(const struct change_set *change_set, bool lacks_room);

#endif
