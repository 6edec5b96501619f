/* POST /v3/watch: a stream of changes, for any number of watches. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_WATCH_H
#define TIERKV_API_ETCD_WATCH_H

#include "api/etcd/json_read.h"
#include "api/etcd/watches.h"
#include "front/loop/loop.h"

void etcd_watch(h2o_req_t *req, struct loop *loop);

/* ---- JSON functions that WebSocket streams share. They do no I/O themselves ---- */

extern const struct watch_events_form watch_json_events;

/* Decodes a watch request from `object`, and executes it, which may end the stream. A request of an
 * unknown type is ignored. If decoding fails, reader->code is set and nothing is executed. */
void watch_json_request(struct watches *watches, struct json_reader *reader, const json_t *object);
/* Writes the part of a watch response that precedes its events. Returns the closing brackets that
 * must follow the events. */
const char *watch_json_answer(struct text *text, struct loop *loop,
                              const struct etcd_watch_answer *answer);

#endif
