/* A newcomer is a node that was no member at its start, and has not caught up since. Its users, rules and keys are
 * missing, or from some point of the log. So it answers "unavailable" where it would judge a caller or read its state,
 * and clients ask another node. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_NEWCOMER_H
#define TIERKV_FRONT_LOOP_NEWCOMER_H

#include <stdbool.h>

#define NEWCOMER_TEXT "this node does not have the cluster's state yet: ask another node"

struct loop;

/* Cheap once the node has caught up. */
bool newcomer_is(struct loop *loop);
/* Whether a route with these rights is unavailable to all callers. Public routes and monitoring stay open. */
bool newcomer_shuts(struct loop *loop, unsigned rights);

#endif
