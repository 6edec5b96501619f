/* What the native endpoints share when they check rights, beside front/loop/caller.h. Runs on the loop's thread.
 *
 * An endpoint checks its keys before it looks whether they exist. A request that has waited checks again
 * before it shows a value: this node may have learnt of a change of rights meanwhile. */
#ifndef TIERKV_API_NATIVE_ACCESS_CHECK_H
#define TIERKV_API_NATIVE_ACCESS_CHECK_H

#include "front/loop/caller.h"

/* The keys with that prefix. The scope points to the prefix and into `ret_end`. */
struct scope access_check_scope_prefix(const void *prefix, size_t n,
                                       unsigned char ret_end[static TIERS_LONG_KEY_BYTES_MAX + 1]);

/* When the caller's login ends, in Unix time. 0: it came without one. */
uint64_t access_check_login_end_ms(h2o_req_t *req, struct loop *loop);

#endif
