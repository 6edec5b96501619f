/* An operator who erases the earlier versions of the keys of sim_client.c, through any node. Checked are:
 *
 * - An answer names the erasure's serial, and its revision.
 * - Once nothing is broken any more, every node finishes each erasure. No file of its engine then has the bytes of an
 *   erased version, and its log has no entry with one.
 *
 * sim_watch.h checks that no watcher gets an erased version, and sim_checks.h that the current values stay. */
#ifndef TIERKV_TESTS_SIM_ERASURE_H
#define TIERKV_TESTS_SIM_ERASURE_H

#include "sim/sim_world.h"

/* In the values of sim_client.c, behind their number. So they can be found in files. */
#define SIM_ERASURE_MARK       "\xf1mark\x93\xc7\x0e"
#define SIM_ERASURE_MARK_BYTES (sizeof(SIM_ERASURE_MARK) - 1)

struct sim_erasures *sim_erasures_new(struct sim_world *world);
/* No node may run any more. */
void sim_erasures_free(struct sim_erasures *erasures);

/* The operator begins no erasure from now on. */
void sim_erasures_rest(struct sim_erasures *erasures);
/* Whether no request is in progress. */
bool sim_erasures_idle(const struct sim_erasures *erasures);
/* A member that has yet to finish an erasure, or NULL. */
const struct sim_node *sim_erasures_left(const struct sim_erasures *erasures);
/* Call this when there is none. Searches the files. */
void sim_erasures_end(const struct sim_erasures *erasures);

uint64_t sim_erasures_due_ms(const struct sim_erasures *erasures);
void sim_erasures_turn(struct sim_erasures *erasures);

#endif
