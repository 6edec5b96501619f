/* Exchanges an authorization code for an ID token (RFC 6749, with PKCE). */
#ifndef TIERKV_SECURITY_SIGN_IN_REDEEM_H
#define TIERKV_SECURITY_SIGN_IN_REDEEM_H

#include "security/sign_in/provider.h"
#include "security/sign_in/sign_ins.h"

/* Checks that the code comes from the provider that is about to get it (RFC 9207). Otherwise one
 * provider could send a browser on to another, receive that one's code, and sign in with it: the
 * *mix-up attack*. Returns false with a reason if the code must not be sent. */
bool redeem_check_origin(const struct provider *provider, const struct sign_in *sign_in,
                         char ret_reason[static ID_TOKEN_REASON_BYTES]);
/* Starts the request to the provider's token endpoint, which must exist. The issuer must have a
 * client id. Returns NULL if memory runs out. */
struct fetch *redeem_start(CURLM *multi, const struct provider *provider,
                           const struct grants_issuer *issuer, const struct sign_in_input *input);

#endif
