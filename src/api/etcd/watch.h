/* POST /v3/watch: a stream of changes, for any number of watches. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_WATCH_H
#define TIERKV_API_ETCD_WATCH_H

#include "front/loop.h"

void etcd_watch(h2o_req_t *req, struct loop *loop);

#endif
