/* The writes of the checker. The functions that make one return NULL if memory is short. No I/O; any thread. */
#ifndef TIERKV_CORE_CHECKS_REPORT_H
#define TIERKV_CORE_CHECKS_REPORT_H

#include "cluster/replica/replica.h"
#include "state/naming/catalog.h"

/* Gives the check this status, unless it has changed meanwhile. */
struct replica_operation *report_result(const struct naming_item *check, enum naming_status status,
                                        const char *output);

/* A member that is down has a stored, critical check serfHealth, which hides the passing one that all members have.
 * This write corrects that for one node. NULL: all are right.
 *
 * `status` is the leader's, which has listened to the members for `listened_ms`. A member is down after `down_ms` of
 * silence, and stays so until a leader hears it. */
struct replica_operation *report_members(const struct naming_catalog *catalog,
                                         const struct replica_status *status, uint64_t listened_ms,
                                         uint64_t down_ms);

/* Sends a write, which returns to `inbox`. False: it is NULL, or was not taken and is freed. */
bool report_submit(struct replica *replica, struct replica_operation *write, struct inbox *inbox,
                   void *owner);

#endif
