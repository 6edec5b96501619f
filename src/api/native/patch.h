/* PATCH /key/K: changes a part of a JSON document. */
#ifndef TIERKV_API_NATIVE_PATCH_H
#define TIERKV_API_NATIVE_PATCH_H

#include "api/native/change.h"

/* Applies the request's body to the key as a merge patch, and sends the response now or later.
 * `key` must live as long as the request's memory pool. */
void patch_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                  struct kv_bytes key);

#endif
