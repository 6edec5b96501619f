/* Nodes that still run release 0.1, in a cluster whose others have this program.
 *
 * They apply writes by the rules of that release, written down here once more. So what this program
 * does before COMMAND_CLUSTER_VERSION must lead to the same state. An entry with a later command
 * would end such a node, and must never come to it. The rest of the node is this program:
 * tests/release/upgrade runs the real one. */
#ifndef TIERKV_TESTS_SIM_RELEASE_H
#define TIERKV_TESTS_SIM_RELEASE_H

#include "sim/sim_node.h"
#include "state/machine/state.h"

/* In some stories the first n nodes begin with that release. They get this program one after the other. */
void sim_release_mix(struct sim_world *world, size_t n);
/* A member that is to be upgraded by that time; NULL: there is none. */
struct sim_node *sim_release_due(const struct sim_world *world, uint64_t by_ms);

/* Applies an entry that only has writes. False: it has other commands, which state_apply_entry carries
 * out. *ret_error is as there. */
bool sim_release_apply(const struct sim_node *node, uint64_t index, const void *entry, size_t bytes,
                       struct state_result *results, size_t n_results, int *ret_error);

#endif
