/* GET /backup/history: downloads this node's history up to a revision, piece by piece.
 *
 * A response begins with a line that holds the cursor for the next request. The piece's bytes
 * follow. For the last piece, the line is empty.
 */
#ifndef TIERKV_API_OPS_BACKUP_HISTORY_H
#define TIERKV_API_OPS_BACKUP_HISTORY_H

#include "front/loop/loop.h"

void backup_history_endpoint(h2o_req_t *req, struct loop *loop);

#endif
