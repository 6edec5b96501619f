/* The thread that runs health checks while this node leads, and reports the members that are down.
 *
 * It follows the catalog. Each check runs on a beat that its id and the wall clock fix, so the checks are spread
 * over their interval, and a new leader keeps their times. A check without an output also runs at once.
 * A run that changes the status becomes a NAMING_RESULT. That is never forwarded, so a deposed leader writes
 * nothing. If a run or a write fails on this node, the check's next run makes up for it.
 *
 * At most `runs_max` checks run at a time; the others wait in turn. Checks whose last run was slow leave a quarter
 * of these places to the others. */
#ifndef TIERKV_CHECKS_CHECKER_H
#define TIERKV_CHECKS_CHECKER_H

#include "replica/replica.h"

#define CHECKER_RUNS_MAX        1024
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
