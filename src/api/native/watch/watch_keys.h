/* Converts the keys that a request of /watch names to a set of ranges. */
#ifndef TIERKV_API_NATIVE_WATCH_WATCH_KEYS_H
#define TIERKV_API_NATIVE_WATCH_WATCH_KEYS_H

#include "core/watch/range_set.h"
#include "front/http/parameters.h"
#include "front/loop/loop.h"

#define WATCH_KEYS_PREFIXES_MAX 10000

/* Returns the set of `n` keys or prefixes, which lives as long as the request. Copies the names. */
const struct range_set *watch_keys_new(h2o_req_t *req, struct loop *loop,
                                       const struct parameter_text *names, size_t n,
                                       bool are_prefixes);

#endif
