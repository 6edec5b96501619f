/* Clients that fill quotas in the simulated cluster, and an operator who changes the limits.
 *
 * Two rules limit bytes and keys, and the prefix of one lies within that of the other. The clients write at the same
 * moments and through any node, so that their writes are in flight together. Checked are:
 *
 * - No write takes the usage above a limit. A limit binds the writes that are sent after all members have confirmed it.
 * - A refused write changes nothing.
 * - Once nothing is broken any more, each write passes or is refused for its quota, and none that fits is refused.
 *   Every node then reports the exact usage. */
#ifndef TIERKV_TESTS_SIM_QUOTA_H
#define TIERKV_TESTS_SIM_QUOTA_H

#include "sim/sim_world.h"

struct sim_quotas *sim_quotas_new(struct sim_world *world);
/* No node may run any more. */
void sim_quotas_free(struct sim_quotas *quotas);

/* The limits stay from now on, and each client ends after a few more writes. */
void sim_quotas_rest(struct sim_quotas *quotas);
/* Whether all clients have ended, and every node has counted its keys. */
bool sim_quotas_idle(const struct sim_quotas *quotas);
/* Call this when they are idle and all nodes agree. */
void sim_quotas_end(const struct sim_quotas *quotas);

uint64_t sim_quotas_due_ms(const struct sim_quotas *quotas);
void sim_quotas_turn(struct sim_quotas *quotas);

#endif
