/* A trial: one fault hits the leader of a cluster in which nothing else is broken. So its effect can be timed.
 *
 *   fault                                                      checked
 *   the process is killed                                      a successor commits within half an election timeout
 *   the machine falls silent                                   it does so when the voters' patience ends, and no sooner
 *   a firewall rejects, and the leader notices it or not       as after a kill
 *   a proxy restarts                                           somebody leads afterwards
 *   links are reset again and again; one follower is rejected  the term does not change
 *
 * After a kill, that time begins when the voters' promises for the read lease end.
 *
 * Meanwhile a client holds a lock, and keeps asking the old leader for renewals and consistent reads. Another one asks
 * the other nodes for the lock. No read may be stale. The lock must stay with its holder for the lease's time after each
 * renewal, to the millisecond, and must go to the other once the renewals end. The clients of sim_client.h go on, and so
 * do all checks of sim_checks.h.
 *
 * Some trials have a round trip of 100 ms, and the server's default timeouts. An election may then take a whole
 * timeout. */
#ifndef TIERKV_TESTS_SIM_FAILOVER_H
#define TIERKV_TESTS_SIM_FAILOVER_H

#include "sim/sim_world.h"

/* Call this when nothing is broken, and the members stay as they are. Steps the world, and leaves it healed. */
void sim_failover_try(struct sim_world *world);
/* No node may run any more. `failover` may be NULL. */
void sim_failover_free(struct sim_failover *failover);

#endif
