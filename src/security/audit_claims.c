/* Describes a token for the audit trail. The claims that an issuer lists go into an object of their
 * own, so that none can replace a field of the line. All values are copied, because threads share
 * the issuer's JSON. */
#include "security/audit_claims.h"

#include "base/utf8.h"

#include <stdlib.h>
#include <string.h>

static json_t *text_cut(const char *text)
{
    return json_sprintf("%.*s…", (int)utf8_prefix(text, AUDIT_CLAIMS_VALUE_BYTES_MAX), text);
}

/* Returns a copy of bounded size, or NULL if `claim` is NULL. */
static json_t *claim_copy(const json_t *claim)
{
    if (json_is_string(claim)) {
        return json_string_length(claim) <= AUDIT_CLAIMS_VALUE_BYTES_MAX
                   ? json_deep_copy(claim)
                   : text_cut(json_string_value(claim));
    }
    char *text = json_dumps(claim, JSON_COMPACT | JSON_ENCODE_ANY);
    if (text == NULL) {
        return NULL;
    }
    json_t *copy =
        strlen(text) <= AUDIT_CLAIMS_VALUE_BYTES_MAX ? json_deep_copy(claim) : text_cut(text);
    free(text);
    return copy;
}

static void listed_add(json_t *described, const struct grants_issuer *issuer, const json_t *claims)
{
    json_t *listed = json_object();
    for (size_t i = 0; i < json_array_size(issuer->audit_claims); i++) {
        const char *name = json_string_value(json_array_get(issuer->audit_claims, i));
        const json_t *claim = issuer_claim_find(claims, name, true);
        if (claim != NULL) {
            json_object_set_new(listed, name, claim_copy(claim));
        }
    }
    if (json_object_size(listed) > 0) {
        json_object_set(described, "claims", listed);
    }
    json_decref(listed);
}

static void trusts_add(json_t *described, const struct grants_issuer *issuer, const json_t *claims)
{
    json_t *trusts = json_array();
    size_t free_bytes = AUDIT_CLAIMS_TRUSTS_BYTES_MAX;
    json_int_t n_left_out = 0;
    for (size_t i = 0; i < json_array_size(issuer->trusts); i++) {
        const json_t *trust = json_array_get(issuer->trusts, i);
        if (!issuer_trust_matches(issuer, trust, claims)) {
            continue;
        }
        const size_t bytes = json_dumpb(trust, NULL, 0, JSON_COMPACT);
        if (bytes <= free_bytes && json_array_append_new(trusts, json_deep_copy(trust)) == 0) {
            free_bytes -= bytes;
        } else {
            n_left_out++;
        }
    }
    if (json_array_size(trusts) > 0) {
        json_object_set(described, "trusts", trusts);
    }
    if (n_left_out > 0) {
        json_object_set_new(described, "trusts_left_out", json_integer(n_left_out));
    }
    json_decref(trusts);
}

json_t *audit_claims_json(const struct grants_issuer *issuer, const json_t *claims,
                          bool with_trusts)
{
    /* Entra ID calls a token's id uti. */
    const json_t *id = json_object_get(claims, "jti");
    json_t *described = json_pack("{ss so* so*}", "issuer", issuer->item.name, "sub",
                                  claim_copy(json_object_get(claims, "sub")), "jti",
                                  claim_copy(id != NULL ? id : json_object_get(claims, "uti")));
    listed_add(described, issuer, claims);
    if (with_trusts) {
        trusts_add(described, issuer, claims);
    }
    return described;
}
