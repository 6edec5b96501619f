/* GET /backup/history: this node's history up to a revision, piece by piece.
 *
 * An answer is a line with the cursor for the next piece, which is empty after the last one. Then comes the piece. */
#ifndef TIERKV_API_OPS_BACKUP_HISTORY_H
#define TIERKV_API_OPS_BACKUP_HISTORY_H

#include "front/loop/loop.h"

void backup_history_endpoint(h2o_req_t *req, struct loop *loop);

#endif
