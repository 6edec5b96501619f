/* GET /backup: downloads the whole state of this node at one revision, as a file. */
#ifndef TIERKV_API_OPS_BACKUP_H
#define TIERKV_API_OPS_BACKUP_H

#include "front/loop/loop.h"

void backup_endpoint(h2o_req_t *req, struct loop *loop);

#endif
