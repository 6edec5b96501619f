/* Builds the request that exchanges an authorization code for an ID token (RFC 6749, with PKCE). */
#ifndef TIERKV_SECURITY_SIGN_IN_REDEEM_H
#define TIERKV_SECURITY_SIGN_IN_REDEEM_H

#include "security/sign_in/provider.h"
#include "security/sign_in/sign_ins.h"

/* Starts the request to the provider's token endpoint, which must exist. The issuer must have a
 * client id. Returns NULL if memory runs out. */
struct fetch *redeem_start(CURLM *multi, const struct provider *provider,
                           const struct grants_issuer *issuer, const struct sign_in_input *input);

#endif
