/* Clients that keep leases alive in the simulated cluster, through the core in src/core/kv and on any node.
 *
 * Each makes a lease with a key, renews it for a while, and then revokes it or lets it end. Checked are: a lease
 * does not end before its time to live has passed since the last renewal was sent; its key is listed while it
 * exists; once nothing is broken any more, it ends, and its key with it.
 */
#ifndef TIERKV_TESTS_SIM_LEASES_H
#define TIERKV_TESTS_SIM_LEASES_H

#include "sim/sim_world.h"

struct sim_leases *sim_leases_new(struct sim_world *world);
/* No node may run any more. */
void sim_leases_free(struct sim_leases *leases);

/* Nobody renews or makes a lease from now on. */
void sim_leases_rest(struct sim_leases *leases);
/* Whether all leases have ended. */
bool sim_leases_idle(const struct sim_leases *leases);

uint64_t sim_leases_due_ms(const struct sim_leases *leases);
void sim_leases_turn(struct sim_leases *leases);

#endif
