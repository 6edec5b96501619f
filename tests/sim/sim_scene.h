/* A scene: faults of storage hit a new cluster of three, in an order that chance would seldom find.
 *
 *   scene          what happens                                       checked
 *   rebuild        the leader dies, one follower loses all it has     the two elect a leader, and commit
 *                  applied, and the index of the other is damaged
 *   read errors    no node can read until its engine stops            all return, each with its own state
 *   last entry     one of the two copies of a write is damaged, and   nobody leads without the write; all have it
 *                  the node with the other copy is down for a while   in the end
 *   reverted disk  two disks go back to a snapshot, and their nodes   the third applies and answers nothing, and
 *                  commit other entries                               stops; the two go on
 *
 * The clients wait meanwhile, but the checks of sim_checks.h go on. An ordinary story follows. */
#ifndef TIERKV_TESTS_SIM_SCENE_H
#define TIERKV_TESTS_SIM_SCENE_H

#include "sim/sim_world.h"

/* Without a defect the seed decides. A story with a defect has only the scene that is to find it. */
bool sim_scene_exists(const struct sim_story *story);
/* No node may have started. Steps the world, and leaves a sound cluster. */
void sim_scene_play(struct sim_world *world);

#endif
