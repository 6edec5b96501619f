/* Verifies ID tokens, and talks to their providers, on a thread of its own. That thread never
 * blocks on a provider, so a slow one delays neither other issuers nor passwords.
 *
 * Only wrong tokens and codes count for the rate limit: an address may send 100, and then 10 a
 * second, of each. Beyond that it is *slowed*. Its codes are then refused unchecked, because each
 * costs the provider a request. Its tokens are still checked, with few keys, because many clients
 * may share one address and a token cannot be guessed.
 */
#ifndef TIERKV_SECURITY_SIGN_IN_SIGN_INS_H
#define TIERKV_SECURITY_SIGN_IN_SIGN_INS_H

#include "runtime/inbox_job.h"
#include "runtime/source.h"
#include "security/sign_in/id_token.h"

struct sign_ins;

/* What the client has sent. It is one of these:
 *
 * - `id_token`: verify it.
 * - `issuer` and the four fields of a code: redeem the code, and verify the resulting ID token.
 * - `issuer` alone: find the provider's authorization endpoint.
 *
 * The other fields are NULL. */
struct sign_in_input {
    const char *id_token, *issuer, *code, *code_verifier, *redirect_uri, *nonce;
    /* With a code: that parameter of the provider's reply. It is empty if the reply had none, and
     * NULL if the client does not say. */
    const char *iss;
};

enum sign_in_result {
    SIGN_IN_DONE,
    SIGN_IN_WRONG,       /* The token or the code has failed a check */
    SIGN_IN_NO_ISSUER,   /* input.issuer does not exist, or has no client id */
    SIGN_IN_UNAVAILABLE, /* The provider has failed */
    SIGN_IN_SLOWED,      /* Refused because of the rate limit or a full queue */
    SIGN_IN_FAILED,      /* There was no memory, or the thread has stopped */
};

/* One request to the thread, which owns it from sign_ins_submit() until it arrives in the inbox
 * `reply`. Initialize it with zeros. */
struct sign_in {
    struct inbox_job job;
    struct inbox *reply;
    struct source source;
    /* `grants` and the strings of `input` must stay valid until the request is back. */
    const struct grants *grants;
    struct sign_in_input input;

    enum sign_in_result result;
    char reason[ID_TOKEN_REASON_BYTES]; /* For the client, unless the result is SIGN_IN_DONE */
    /* The remaining results count with SIGN_IN_DONE. After a failure, `claims` is set if the token's signature was verified, and then `issuer` counts too. The owner releases the JSON in any case. */
    const struct grants_issuer *issuer;
    char user[GRANTS_NAME_BYTES_MAX + 1];
    json_t *claims;
    /* UserInfo has failed, and `reason` says why. So a missing claim proves nothing. */
    bool lacks_user_info;
    json_t *authorization_endpoint;

    /* The remaining fields are private to the thread. */
    struct id_token token;
    struct fetch *redeeming, *user_info;
    const struct grants_issuer *candidates[ISSUERS_MAX]; /* Whose token it may be */
    size_t n_candidates;
    bool is_slowed, is_signed;
    bool has_waited; /* For a refresh of the provider's keys */
};

/* Starts the thread. Returns NULL on failure. */
struct sign_ins *sign_ins_start(void);
/* Hands all requests back as failed, stops the thread and frees `sign_ins`, which may be NULL. */
void sign_ins_stop(struct sign_ins *sign_ins);
/* Queues a request without blocking. Any thread. */
void sign_ins_submit(struct sign_ins *sign_ins, struct sign_in *sign_in);

#endif
