/* Carries out a change of users and roles, and answers its request. Runs on the loop's thread. */
#ifndef TIERKV_API_ACCESS_SUBMIT_H
#define TIERKV_API_ACCESS_SUBMIT_H

#include "front/loop/caller.h"
#include "state/grants/change.h"

/* All pointers stay valid as long as the request. */
struct submission {
    struct grants_change change;
    unsigned rights;      /* That the caller must still have after a wait */
    h2o_iovec_t password; /* If it has bytes, its hash goes into the change */
    const char *secret;   /* Of a new token, for the answer; or NULL */
    bool is_random;       /* That secret is made here, so a repeated request cannot have it */
    const char *token_id; /* Of the token to remove, which goes into the change; or NULL */
};

/* Copies the struct. */
void access_submit(h2o_req_t *req, struct loop *loop, const struct submission *submission);
void access_refuse(h2o_req_t *req, struct loop *loop, enum grants_refusal refusal);

#define TOKEN_ID_BYTES 17 /* With the NUL */
void access_token_id(const struct grants_token *token, char ret_id[static TOKEN_ID_BYTES]);

#endif
