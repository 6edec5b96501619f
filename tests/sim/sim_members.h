/* The members of the simulated cluster, and the operator who changes them.
 *
 * Nodes ask to join until they are members, like node/joining/joiner.c. The operator has one goal at a
 * time: remove a member, add one, replace one by another node, replace a disk by an empty one,
 * change an address, take or give a vote, or transfer leadership. Some nodes join as observers. Requests go to the current leader. They are repeated
 * if an operator would do so.
 */
#ifndef TIERKV_TESTS_SIM_MEMBERS_H
#define TIERKV_TESTS_SIM_MEMBERS_H

#include "sim/sim_world.h"

struct sim_members *sim_members_new(struct sim_world *world);
/* No node may run any more. */
void sim_members_free(struct sim_members *members);

/* The operator chooses goals from now on, or stops choosing new ones. */
void sim_members_change(struct sim_members *members, bool on);
/* The idle operator gives the member an empty disk, and has it replace itself. */
void sim_members_replace_disk(struct sim_members *members, struct sim_node *member);
/* Whether this member has a vote, as far as the leader knows. */
bool sim_members_votes(const struct sim_world *world, const struct sim_node *node);
/* Whether all intended members have joined and the operator has finished. */
bool sim_members_idle(const struct sim_members *members);

uint64_t sim_members_due_ms(const struct sim_members *members);
void sim_members_turn(struct sim_members *members);

/* Whether the disk of this member was replaced by an empty one, and the cluster does not know that
 * yet. */
bool sim_members_lost_disk(const struct sim_members *members, const struct sim_node *node);

#endif
