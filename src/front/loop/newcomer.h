/* Keeps a new node from serving clients before it has the cluster's state.
 *
 * A "newcomer" is a node that was not a member when it started, and has not caught up since. Its
 * users, rules and keys are missing or outdated. So it responds "unavailable" instead of
 * authorizing a caller or reading its state, and clients try another node. Runs on the loop's
 * thread.
 */
#ifndef TIERKV_FRONT_LOOP_NEWCOMER_H
#define TIERKV_FRONT_LOOP_NEWCOMER_H

#define NEWCOMER_TEXT "this node does not have the cluster's state yet: ask another node"

struct loop;

/* Returns whether this node is a newcomer. The check is cheap once the node has caught up. */
bool newcomer_is(struct loop *loop);
/* Returns whether a route that requires `rights` is unavailable because this node is a newcomer.
 * Public routes and monitoring stay available. */
bool newcomer_shuts(struct loop *loop, unsigned rights);

#endif
