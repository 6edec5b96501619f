/* Renders rights, grants and changes of users and roles as JSON. */
#include "security/grant_json.h"

#include "runtime/expiry_time.h"
#include "security/bytes_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const struct grant_form grant_forms[GRANT_FORMS_N] = {
    {"key", GRANT_KEYS, GRANT_ONE},
    {"prefix", GRANT_KEYS, GRANT_PREFIX},
    {"from", GRANT_KEYS, GRANT_RANGE},
    {"service", GRANT_SERVICES, GRANT_ONE},
    {"service_prefix", GRANT_SERVICES, GRANT_PREFIX},
};

json_t *grant_json_rights(unsigned rights)
{
    json_t *list = json_array();
    for (; rights != 0; rights &= rights - 1) {
        json_array_append_new(list, json_string(grants_right_name(rights)));
    }
    return list;
}

static enum grant_extent extent_of(const struct grant *grant)
{
    if (grant_is_prefix(grant)) {
        return GRANT_PREFIX;
    }
    return grant->to_len == grant->from_len + 1 && grant->to[grant->from_len] == '\0' &&
                   memcmp(grant->to, grant->from, grant->from_len) == 0
               ? GRANT_ONE
               : GRANT_RANGE;
}

static json_t *grant_write(const struct grant *grant)
{
    const enum grant_extent extent = extent_of(grant);
    const char *member = "from";
    for (const struct grant_form *form = grant_forms; form < grant_forms + GRANT_FORMS_N; form++) {
        member = form->space == grant->space && form->extent == extent ? form->member : member;
    }
    json_t *object = json_object();
    if (bytes_json_set(object, member, grant->from, grant->from_len) != 0 ||
        (extent == GRANT_RANGE && grant->to_len > 0 &&
         bytes_json_set(object, "to", grant->to, grant->to_len) != 0) ||
        json_object_set_new(object, "allow", grant_json_rights(grant->rights)) != 0) {
        json_decref(object);
        return NULL;
    }
    return object;
}

json_t *grant_json_list(const struct grant *grants, size_t n)
{
    json_t *list = json_array();
    for (size_t i = 0; i < n; i++) {
        if (json_array_append_new(list, grant_write(&grants[i])) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

json_t *grant_json_issuer(const json_t *settings)
{
    json_t *shown = json_deep_copy(settings);
    const json_t *keys = json_object_get(json_object_get(settings, "keys"), "keys");
    json_t *summary =
        json_pack("{sb sb sI}", "client_secret", json_object_get(settings, "client_secret") != NULL,
                  "authority", json_object_get(settings, "authority") != NULL, "keys",
                  (json_int_t)json_array_size(keys));
    if (json_object_update_new(shown, summary) != 0) {
        json_decref(shown);
        return NULL;
    }
    return shown;
}

json_t *grant_json_issuer_of(const struct grants_user *user)
{
    if (user == NULL || grants_user_is_local(user)) {
        return NULL;
    }
    return json_stringn(user->item.name, strcspn(user->item.name, ":"));
}

json_t *grant_json_expiry(const struct grants_token *token)
{
    if (token == NULL || token->expires_ms == 0) {
        return NULL;
    }
    return json_integer((json_int_t)expiry_time_to_unix(token->expires_ms));
}

/* Adds the fields of a change of an issuer or a trust to `described`. */
static void issuer_change_describe(const struct grants_change *change, json_t *described)
{
    if (change->verb == GRANTS_ISSUER_SET && change->settings != NULL) {
        json_t *settings = json_loads(change->settings, 0, NULL);
        json_object_update_new(described, grant_json_issuer(settings));
        json_decref(settings);
    }
    if (change->issuer != NULL) {
        json_object_set_new(described, "issuer", json_string(change->issuer));
    }
    if (change->claims != NULL) {
        json_object_set_new(described, "claims", json_loads(change->claims, 0, NULL));
    }
}

json_t *grant_json_change(const struct grants_change *change)
{
    json_t *roles = NULL;
    if (change->roles != NULL) {
        roles = json_array();
    }
    for (size_t i = 0; roles != NULL && i < change->n_roles; i++) {
        json_array_append_new(roles, json_string(change->roles[i]));
    }
    const struct grants_token *token = change->token;
    json_t *token_id = NULL;
    if (token != NULL) {
        token_id = json_sprintf("%016" PRIx64, grants_token_id(token));
    }
    json_t *rights = NULL;
    if (change->rights != 0) {
        rights = grant_json_rights(change->rights);
    }
    json_t *grants = NULL;
    if (change->n_grants > 0) {
        grants = grant_json_list(change->grants, change->n_grants);
    }
    const char *name = *change->name != '\0' ? change->name : NULL;
    const char *label = token != NULL && *token->label != '\0' ? token->label : NULL;
    const bool sets_password = change->password != NULL && change->verb != GRANTS_SIGN_IN;
    json_t *has_password = sets_password ? json_boolean(*change->password != '\0') : NULL;
    json_t *described =
        json_pack("{ss* so* so* so* ss* so* so* so*}", "name", name, "roles", roles, "password",
                  has_password, "token", token_id, "label", label, "expires_ms",
                  grant_json_expiry(token), "allow", rights, "grants", grants);
    issuer_change_describe(change, described);
    return described;
}
