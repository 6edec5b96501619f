/* The thread that runs health checks.
 *
 * While this node leads, the thread keeps a task for each check in the catalog (task.h), and
 * reports the members that are down. On other nodes it runs the checks that the leader asks for
 * (witness.h).
 *
 * At most `runs_max` checks run at a time; the others wait. Checks whose last run was slow may fill
 * only three quarters of these slots.
 */
#ifndef TIERKV_CORE_CHECKS_CHECKER_H
#define TIERKV_CORE_CHECKS_CHECKER_H

#include "cluster/replica/replica.h"

/* Most file descriptors that one running check needs: two sockets, or the descriptors of the DNS
 * resolver. */
#define CHECKER_RUN_DESCRIPTORS 3

struct checker;

/* Starts the thread. Borrows `replica` and `networks`, which is the setting check-networks. Returns
 * NULL if out of memory, descriptors or threads. */
struct checker *checker_start(struct replica *replica, const char *networks, size_t runs_max,
                              uint64_t election_timeout_ms);
/* Stops the thread. Call this before the replica stops. `checker` may be NULL. */
void checker_stop(struct checker *checker);
/* Frees the checker, which may be NULL. Call this only after the replica has stopped, because the
 * replica posts completed writes to the checker until then. */
void checker_free(struct checker *checker);

#endif
