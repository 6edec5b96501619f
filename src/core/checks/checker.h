/* The thread that runs health checks.
 *
 * While this node leads, the thread follows the catalog with a task for each check (task.h), and reports the members
 * that are down. Otherwise it runs the checks that the leader asks it for (witness.h).
 *
 * At most `runs_max` checks run at a time; the others wait in turn. Checks whose last run was slow leave a quarter
 * of these places to the others. */
#ifndef TIERKV_CORE_CHECKS_CHECKER_H
#define TIERKV_CORE_CHECKS_CHECKER_H

#include "cluster/replica/replica.h"

#define CHECKER_RUN_DESCRIPTORS 3 /* At most: two sockets, or those of the resolver */

struct checker;

/* Borrows the replica and the setting check-networks. NULL: out of memory, descriptors or threads. */
struct checker *checker_start(struct replica *replica, const char *networks, size_t runs_max,
                              uint64_t election_timeout_ms);
/* Ends the thread, before the replica stops. `checker` may be NULL. */
void checker_stop(struct checker *checker);
/* After the replica has stopped, since it returns writes until then. `checker` may be NULL. */
void checker_free(struct checker *checker);

#endif
