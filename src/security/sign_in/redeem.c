/* Checks where an authorization code comes from, and builds the request that redeems it. */
#include "security/sign_in/redeem.h"

#include <stdlib.h>

/* Returns an issuer at another provider that also gives out codes, or NULL. */
static const struct grants_issuer *neighbour_find(const struct sign_in *sign_in)
{
    for (size_t i = 0; i < sign_in->grants->issuers.n; i++) {
        const struct grants_issuer *other = grants_issuer_at(sign_in->grants, i);
        if (other->client_id != NULL && strcmp(other->url, sign_in->issuer->url) != 0) {
            return other;
        }
    }
    return NULL;
}

bool redeem_check_origin(const struct provider *provider, const struct sign_in *sign_in,
                         char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const char *iss = sign_in->input.iss;
    if (iss != NULL && *iss != '\0') {
        if (strcmp(iss, sign_in->issuer->url) != 0) {
            return id_token_refuse(ret_reason,
                                   "the reply comes from another provider (iss), \"%.180s\"", iss);
        }
        return true;
    }
    const struct grants_issuer *neighbour = neighbour_find(sign_in);
    if (neighbour != NULL) {
        return id_token_refuse(
            ret_reason,
            "the code comes without iss, so it may be from the issuer %s: "
            "remove the client id of one of the two, or connect both through one broker",
            neighbour->item.name);
    }
    /* A client need not pass iss on while there is no second provider to mix up. */
    if (iss == NULL) {
        return true;
    }
    if (json_is_true(json_object_get(provider->discovery,
                                     "authorization_response_iss_parameter_supported"))) {
        return id_token_refuse(ret_reason, "the code comes without iss, although this provider "
                                           "adds that parameter to each of its replies");
    }
    return true;
}

/* Appends `before` as it is, and then `value` URL-encoded. */
static void escaped_add(struct text *text, const char *before, const char *value)
{
    char *escaped = curl_easy_escape(NULL, value, 0);
    if (escaped == NULL) {
        text->failed = true;
        return;
    }
    text_add_string(text, before);
    text_add_string(text, escaped);
    curl_free(escaped);
}

/* Whether the client secret goes into the form. By default it goes into a header. */
static bool takes_secret_in_form(const struct provider *provider)
{
    const json_t *methods =
        json_object_get(provider->discovery, "token_endpoint_auth_methods_supported");
    return issuer_claim_is(methods, "client_secret_post") &&
           !issuer_claim_is(methods, "client_secret_basic");
}

struct fetch *redeem_start(CURLM *multi, const struct provider *provider,
                           const struct grants_issuer *issuer, const struct sign_in_input *input)
{
    struct text form = {0}, basic = {0};
    escaped_add(&form, "grant_type=authorization_code&code=", input->code);
    escaped_add(&form, "&code_verifier=", input->code_verifier);
    escaped_add(&form, "&redirect_uri=", input->redirect_uri);
    if (issuer->client_secret == NULL) {
        escaped_add(&form, "&client_id=", issuer->client_id);
    } else if (takes_secret_in_form(provider)) {
        escaped_add(&form, "&client_id=", issuer->client_id);
        escaped_add(&form, "&client_secret=", issuer->client_secret);
    } else {
        escaped_add(&basic, "", issuer->client_id);
        escaped_add(&basic, ":", issuer->client_secret);
        text_add(&basic, "", 1);
    }
    text_add(&form, "", 1);
    struct fetch *fetch = NULL;
    if (!form.failed && !basic.failed) {
        fetch = fetch_start(
            multi, &(struct fetch_options){.url = provider_endpoint(provider, "token_endpoint"),
                                           .authority = issuer->authority,
                                           .form = form.bytes,
                                           .basic = basic.bytes});
    }
    free(form.bytes);
    free(basic.bytes);
    return fetch;
}
