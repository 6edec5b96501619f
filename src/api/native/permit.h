/* What the native endpoints share when they check rights, beside front/caller.h. Runs on the loop's thread.
 *
 * An endpoint checks its keys before it looks whether they exist. A request that has waited checks again
 * before it shows a value: this node may have learnt of a change of rights meanwhile. */
#ifndef TIERKV_API_NATIVE_PERMIT_H
#define TIERKV_API_NATIVE_PERMIT_H

#include "front/caller.h"
#include "front/request.h"

/* caller_may() for a request that waits. False: it was answered. */
bool permit_request(struct request *request, unsigned rights, struct scope scope);
/* The same for request->key. */
bool permit_key(struct request *request, unsigned rights);

/* The keys with that prefix. The scope points to the prefix and into `ret_end`. */
struct scope permit_scope_prefix(const void *prefix, size_t n,
                                 unsigned char ret_end[static TIERS_KEY_BYTES_MAX + 1]);

/* The keys from `from` on and before `to` (to_len 0: there is no end). */
struct permit_part {
    unsigned char from[TIERS_KEY_BYTES_MAX], to[TIERS_KEY_BYTES_MAX];
    size_t from_len, to_len;
};
/* The first part of the range that the caller may read. False: there is none. */
bool permit_part(struct loop *loop, const struct caller *caller, struct scope range,
                 struct permit_part *ret_part);

/* When the caller's login ends, in Unix time. 0: it came without one. */
uint64_t permit_login_end_ms(h2o_req_t *req, struct loop *loop);

#endif
