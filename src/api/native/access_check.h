/* Tells when the session token of a request to the native API expires. Runs on the loop's thread.
 *
 * This header also includes front/loop/caller.h, which declares the checks of a caller's rights. An
 * endpoint checks the rights on its keys before it looks whether the keys exist. A request that has
 * waited checks again before it shows a value, because the rights may have changed meanwhile.
 */
#ifndef TIERKV_API_NATIVE_ACCESS_CHECK_H
#define TIERKV_API_NATIVE_ACCESS_CHECK_H

#include "front/loop/caller.h"

/* Returns the Unix time in milliseconds at which the caller's session token (from a login) expires.
 * Returns 0 if the request has no session token that expires. */
uint64_t access_check_login_end_ms(h2o_req_t *req, struct loop *loop);

#endif
