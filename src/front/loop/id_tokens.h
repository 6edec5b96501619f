/* Lets a request wait while another thread verifies an ID token, or asks its provider
 * (security/sign_in/sign_ins.h). The request's timeout does not run meanwhile, because each request
 * to a provider has its own. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_ID_TOKENS_H
#define TIERKV_FRONT_LOOP_ID_TOKENS_H

#include "front/loop/caller.h"
#include "front/loop/request.h"
#include "security/sign_in/sign_ins.h"

/* Completion callback. It is called once, immediately or later, unless the request has ended by
 * then. `sign_in` is valid only during the call. */
typedef void (*id_token_done)(struct request *request, const struct sign_in *sign_in);

/* Starts the work that `input` asks for. Copies `input`.
 * request->caller must be set. A wrong token is recorded in the metrics and the audit trail. */
void id_token_begin(struct request *request, const struct sign_in_input *input, id_token_done done);

#endif
