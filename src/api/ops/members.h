/* The endpoints of the membership: /join, /observers, /leave, /members and below, and /transfer. */
#ifndef TIERKV_API_OPS_MEMBERS_H
#define TIERKV_API_OPS_MEMBERS_H

#include "http/report.h"

void join_endpoint(h2o_req_t *req, struct loop *loop);
/* As /join, but a new member gets no vote. */
void observers_endpoint(h2o_req_t *req, struct loop *loop);
void leave_endpoint(h2o_req_t *req, struct loop *loop);
void members_report(struct report *report);
/* `path` is the part after /members/. */
void member_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);
void transfer_endpoint(h2o_req_t *req, struct loop *loop);

#endif
