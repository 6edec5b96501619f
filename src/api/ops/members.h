/* The endpoints of the membership: /join, /observers, /leave, /members and below, and /transfer. */
#ifndef TIERKV_API_OPS_MEMBERS_H
#define TIERKV_API_OPS_MEMBERS_H

#include "cluster/replica/status.h"
#include "front/http/report.h"
#include "front/http/write.h"

void members_join_endpoint(const struct write_request *write);
/* POST /observers: like /join, but the new member gets no vote. */
void members_observers_endpoint(const struct write_request *write);
void members_leave_endpoint(const struct write_request *write);
void member_remove_endpoint(const struct write_request *write);
void member_replace_endpoint(const struct write_request *write);
void member_promote_endpoint(const struct write_request *write);
void member_demote_endpoint(const struct write_request *write);
void members_transfer_endpoint(const struct write_request *write);
void members_report(struct report *report);
/* Returns the response to GET /members, or NULL if out of memory. */
json_t *members_json(const struct replica_status *status);

#endif
