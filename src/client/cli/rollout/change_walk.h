/* Walks over the changes of a change set below a prefix, also if it does not fit into memory. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_CHANGE_WALK_H
#define TIERKV_CLIENT_CLI_ROLLOUT_CHANGE_WALK_H

#include "client/cli/changes/change_set.h"

/* A visitor returns this to end the walk because it has found what it seeks. */
#define CHANGE_WALK_FOUND 1

/* Borrows one change. Returns 0 to go on, CHANGE_WALK_FOUND, or a TIERKV_ code. */
typedef int change_walk_visitor(void *context, const struct tierkv_operation *change);

/* Calls `visit` for each change whose key begins with `prefix`, in the order of the keys. Returns
 * its first result other than 0, or else 0. If the change set's source cannot be read, the source
 * prints the cause, and the result is TIERKV_CANCELLED. */
int change_walk(const struct change_set *change_set, const char *prefix, change_walk_visitor *visit,
                void *context);

#endif
