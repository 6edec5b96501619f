/* The writes of the checker. Both functions return NULL if memory is short. No I/O; any thread. */
#ifndef TIERKV_CHECKS_REPORT_H
#define TIERKV_CHECKS_REPORT_H

#include "naming/catalog.h"
#include "replica/replica.h"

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

#endif
