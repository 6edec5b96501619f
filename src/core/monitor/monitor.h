/* A thread that polls the replica and the storage engine four times a second. It records their
 * changes as events (runtime/events.h), and periodically updates the statistics of totals.h,
 * series.h and top.h. It logs a warning if RBAC is off.
 *
 * Events and statistics are global to the process, like the metrics. So the events and the time
 * series survive when a node reopens its components after a state transfer.
 */
#ifndef TIERKV_CORE_MONITOR_MONITOR_H
#define TIERKV_CORE_MONITOR_MONITOR_H

#include "cluster/replica/status.h"

struct grants_registry;
struct monitor;
struct tiers;

/* Starts the thread, which borrows all three arguments. Only one monitor may run at a time. Returns
 * NULL if out of memory or threads. */
struct monitor *monitor_start(const struct replica *replica, struct grants_registry *grants,
                              struct tiers *tiers);
/* Stops the thread and frees the monitor, which may be NULL. */
void monitor_stop(struct monitor *monitor);

/* Returns the member with this Raft id. Returns NULL if there is none, or if its name is not known
 * yet. */
const struct replica_member *monitor_member(const struct replica_status *status, uint64_t raft_id);

#endif
