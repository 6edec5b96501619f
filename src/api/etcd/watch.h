/* POST /v3/watch: a stream of changes, for any number of watches. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_WATCH_H
#define TIERKV_API_ETCD_WATCH_H

#include "api/etcd/json_read.h"
#include "api/etcd/watches.h"
#include "front/loop/loop.h"

void etcd_watch(h2o_req_t *req, struct loop *loop);

/* ---- Also for WebSocket. No I/O ---- */

extern const struct watch_events_form watch_json_events;

/* Reads a request, and carries it out: the stream may then have ended. Without one that is known, nothing
 * happens. After a fault of the reader nothing has. */
void watch_json_request(struct watches *watches, struct json_reader *reader, const json_t *object);
/* Writes an answer up to its events, and returns what comes after them. */
const char *watch_json_answer(struct text *text, struct loop *loop,
                              const struct etcd_watch_answer *answer);

#endif
