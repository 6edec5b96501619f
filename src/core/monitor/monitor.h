/* A thread that looks at the replica and the engine four times a second. It turns their changes into
 * events (runtime/events.h), and keeps the time for totals.h, series.h and top.h. It warns while RBAC is off.
 *
 * Those belong to the process, as the metrics do. So events and series go on when a node reopens its
 * parts with a copied state. */
#ifndef TIERKV_CORE_MONITOR_MONITOR_H
#define TIERKV_CORE_MONITOR_MONITOR_H

#include "cluster/replica/status.h"

struct grants_registry;
struct monitor;
struct tiers;

/* Borrows all three. One monitor at a time. NULL: out of memory or threads. */
struct monitor *monitor_start(const struct replica *replica, struct grants_registry *grants,
                              struct tiers *tiers);
/* Also frees it. `monitor` may be NULL. */
void monitor_stop(struct monitor *monitor);

/* NULL: the status has no such member, or not yet its name. */
const struct replica_member *monitor_member(const struct replica_status *status, uint64_t raft_id);

#endif
