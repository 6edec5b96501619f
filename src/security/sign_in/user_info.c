/* Decides whether to ask a provider's UserInfo endpoint, asks it, and merges its claims. */
#include "security/sign_in/user_info.h"

#define USER_INFO_MS_MAX 5000 /* A person waits, and may get in without the response */
#define FAILED           "cannot get UserInfo: "

/* Whether a claim is missing, or is an e-mail address of which the token does not say whether it is
 * verified. Some providers say that only in UserInfo. */
static bool user_info_lacks(const struct grants_issuer *issuer, const json_t *claims,
                            const char *name, bool may_be_nested)
{
    const json_t *claim = issuer_claim_find(claims, name, may_be_nested);
    return claim == NULL || (issuer_claim_is_unverified(issuer, claims, claim) &&
                             json_object_get(claims, "email_verified") == NULL);
}

static bool user_info_lacks_for_trust(const struct grants_issuer *issuer, const json_t *claims,
                                      const json_t *trust)
{
    json_t *wanted = json_object_get(trust, "claims");
    const bool is_nested = json_is_true(json_object_get(trust, "nested"));
    for (void *at = json_object_iter(wanted); at != NULL; at = json_object_iter_next(wanted, at)) {
        if (user_info_lacks(issuer, claims, json_object_iter_key(at), is_nested)) {
            return true;
        }
    }
    return false;
}

bool user_info_lacks_name(const struct grants_issuer *issuer, const json_t *claims)
{
    return issuer->name_claim != NULL &&
           user_info_lacks(issuer, claims, issuer->name_claim, issuer->is_name_nested);
}

bool user_info_is_needed(const struct provider *provider, const struct grants_issuer *issuer,
                         const json_t *claims)
{
    if (!json_is_string(json_object_get(provider->discovery, "userinfo_endpoint"))) {
        return false;
    }
    for (size_t i = 0; i < json_array_size(issuer->trusts); i++) {
        if (user_info_lacks_for_trust(issuer, claims, json_array_get(issuer->trusts, i))) {
            return true;
        }
    }
    for (size_t i = 0; i < json_array_size(issuer->audit_claims); i++) {
        const char *name = json_string_value(json_array_get(issuer->audit_claims, i));
        if (issuer_claim_find(claims, name, true) == NULL) {
            return true;
        }
    }
    return user_info_lacks_name(issuer, claims);
}

/* libcurl copies an access token into its header unchecked, even a line break. */
static bool user_info_fits_header(const char *token)
{
    for (const char *at = token; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            return false;
        }
    }
    return *token != '\0';
}

struct fetch *user_info_start(CURLM *multi, const struct provider *provider,
                              const struct grants_issuer *issuer, const json_t *tokens,
                              char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const struct fetch_options options = {
        .url = provider_endpoint(provider, "userinfo_endpoint"),
        .authority = issuer->authority,
        .bearer = json_string_value(json_object_get(tokens, "access_token")),
        .duration_ms_max = USER_INFO_MS_MAX};
    if (options.url == NULL) {
        id_token_refuse(ret_reason, FAILED "its URL does not begin with https://");
        return NULL;
    }
    if (options.bearer == NULL || !user_info_fits_header(options.bearer)) {
        id_token_refuse(ret_reason, FAILED "the provider has sent no valid access_token");
        return NULL;
    }
    struct fetch *fetch = fetch_start(multi, &options);
    if (fetch == NULL) {
        id_token_refuse(ret_reason, FAILED "out of memory");
    }
    return fetch;
}

/* Whether `claims` have the claim `name`, and `offered` has another value or none. */
static bool user_info_differs(const json_t *claims, const json_t *offered, const char *name)
{
    const json_t *claim = json_object_get(claims, name);
    return claim != NULL && !json_equal(claim, json_object_get(offered, name));
}

bool user_info_merge(const struct fetch *fetch, json_t *claims,
                     char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    if (fetch->failure[0] != '\0') {
        return id_token_refuse(ret_reason, FAILED "%s", fetch->failure);
    }
    json_t *offered = fetch->json;
    if (!json_equal(json_object_get(claims, "sub"), json_object_get(offered, "sub"))) {
        return id_token_refuse(ret_reason, FAILED "its subject (sub) is not that of the token");
    }
    /* An address and its proofs belong together: neither may join the other half of another pair. */
    if (user_info_differs(claims, offered, "email") ||
        user_info_differs(claims, offered, "email_verified") ||
        user_info_differs(claims, offered, "xms_edov")) {
        json_object_del(offered, "email");
        json_object_del(offered, "xms_edov");
        json_object_del(offered, "email_verified");
    }
    /* jansson's own merge would not report a claim for which it had no memory. */
    for (void *at = json_object_iter(offered); at != NULL;
         at = json_object_iter_next(offered, at)) {
        const char *name = json_object_iter_key(at);
        if (json_object_get(claims, name) == NULL &&
            json_object_set(claims, name, json_object_iter_value(at)) != 0) {
            return id_token_refuse(ret_reason, FAILED "out of memory");
        }
    }
    return true;
}
