/* The part of POST /login that takes an ID token or a code. Runs on the event loop's thread. */
#ifndef TIERKV_API_ACCESS_SIGN_IN_H
#define TIERKV_API_ACCESS_SIGN_IN_H

#include "api/access/input.h"
#include "security/sign_in/sign_ins.h"

/* The members of a body of POST /login. Those that are absent are NULL. */
struct sign_in_fields {
    h2o_iovec_t user, password, id_token;
    struct sign_in_input input; /* The members for a code */
};

/* Starts the sign-in with an issuer that the body asks for, and responds when the result is known. */
void sign_in_begin(h2o_req_t *req, struct loop *loop, const struct fields_body *body,
                   const struct sign_in_fields *given);

#endif
