/* Decides whether a change of users and roles would lock all administrators out.
 *
 * A *way in* is an administrator's password, or an API token that never expires. A certificate is
 * one too, but the state does not know who has one. So only the certificate that has sent the change
 * counts. Users of an issuer do not count, because their provider may be down.
 */
#ifndef TIERKV_STATE_GRANTS_LOCKOUT_H
#define TIERKV_STATE_GRANTS_LOCKOUT_H

#include "state/grants/grants.h"

/* Whether the change from `before` to `after` may close a way in, and leaves none that is known.
 * `certified` is the user whose certificate has sent the change, or NULL. */
bool lockout_follows(const struct grants *before, const struct grants *after,
                     const char *certified);

#endif
