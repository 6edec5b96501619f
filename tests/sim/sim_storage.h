/* Faults of storage that hit more than a value: reads that fail for a while, a damaged index, a damaged last log entry.
 *
 * Reads may fail on all nodes at once, since no byte is lost. Damage has one victim at a time, and the operator
 * changes no member until it has recovered. So the cluster never needs help. */
#ifndef TIERKV_TESTS_SIM_STORAGE_H
#define TIERKV_TESTS_SIM_STORAGE_H

#include "sim/sim_world.h"

struct sim_storage *sim_storage_new(struct sim_world *world);
void sim_storage_free(struct sim_storage *storage);

/* Chooses faults while the world is disturbed, if the story has this part. */
void sim_storage_turn(struct sim_storage *storage);
/* The node that has not yet recovered from such damage; NULL: none. */
const struct sim_node *sim_storage_victim(const struct sim_storage *storage);

/* Reads of the node's index, of its cold tier, or of both fail for so long. Its scrubber begins a pass.
 * The log and mapped pages stay readable. */
void sim_storage_fail_reads(struct sim_node *node, uint64_t ms, bool of_index, bool of_cold);
/* Flips a bit in the index of a node that is down. Its next start checks the index. False: that has no keys yet. */
bool sim_storage_damage_index(struct sim_node *node);

#endif
