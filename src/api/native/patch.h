/* PATCH /key/K: changes a part of a JSON document. */
#ifndef TIERKV_API_NATIVE_PATCH_H
#define TIERKV_API_NATIVE_PATCH_H

#include "api/native/change.h"

/* Answers now or later. The body is the patch. The key lies in the request's pool. */
void patch_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                  struct kv_bytes key);

#endif
