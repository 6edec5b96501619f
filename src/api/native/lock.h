/* /lock: a key that one client at a time holds. docs/api.md describes it. */
#ifndef TIERKV_API_NATIVE_LOCK_H
#define TIERKV_API_NATIVE_LOCK_H

#include "front/loop.h"

/* `path` is what follows "/lock/". */
void lock_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len);

#endif
