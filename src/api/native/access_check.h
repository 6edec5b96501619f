/* Helpers for the native API's checks of rights. The checks themselves are in front/loop/caller.h.
 * Runs on the loop's thread.
 *
 * An endpoint checks the rights on its keys before it looks whether the keys exist. A request that
 * has waited checks again before it shows a value, because the rights may have changed meanwhile.
 */
#ifndef TIERKV_API_NATIVE_ACCESS_CHECK_H
#define TIERKV_API_NATIVE_ACCESS_CHECK_H

#include "front/loop/caller.h"

/* Returns the Unix time at which the caller's session token expires, or 0 if the request has no
 * such token. */
uint64_t access_check_login_end_ms(h2o_req_t *req, struct loop *loop);

#endif
