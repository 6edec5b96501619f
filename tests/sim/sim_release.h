/* Nodes that still run the previous release, in a cluster whose others have this program.
 *
 * They are this program too, but report that release. An entry that raises the cluster version beyond it would end
 * such a node, and must never come to it. tests/release/upgrade runs the real program. */
#ifndef TIERKV_TESTS_SIM_RELEASE_H
#define TIERKV_TESTS_SIM_RELEASE_H

#include "sim/sim_node.h"

/* In some stories the first n nodes begin with that release. They get this program one after the other. */
void sim_release_mix(struct sim_world *world, size_t n);
/* A member that is to be upgraded by that time; NULL: there is none. */
struct sim_node *sim_release_due(const struct sim_world *world, uint64_t by_ms);

/* Fails the story if an old node is about to apply an entry that its release does not know. */
void sim_release_check(const struct sim_node *node, const void *entry, size_t bytes);

#endif
