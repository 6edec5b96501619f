/* Renders rights, grants and changes of users and roles as JSON. */
#include "security/grant_json.h"

#include "base/base64.h"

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
        json_array_append_new(list, json_string(right_name(rights)));
    }
    return list;
}

static int bytes_write(json_t *object, const char *member, const unsigned char *bytes, size_t n)
{
    json_t *text = json_stringn((const char *)bytes, n);
    if (text != NULL) {
        return json_object_set_new(object, member, text);
    }
    char name[32];
    char encoded[BASE64_BYTES(GRANTS_BOUND_BYTES_MAX)];
    snprintf(name, sizeof(name), "%s_base64", member);
    return json_object_set_new(object, name,
                               json_stringn(encoded, base64_encode(encoded, bytes, n)));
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
    if (bytes_write(object, member, grant->from, grant->from_len) != 0 ||
        (extent == GRANT_RANGE && grant->to_len > 0 &&
         bytes_write(object, "to", grant->to, grant->to_len) != 0) ||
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
    json_t *has_password =
        change->password != NULL ? json_boolean(*change->password != '\0') : NULL;
    return json_pack("{ss* so* so* so* ss* so* so*}", "name", name, "roles", roles, "password",
                     has_password, "token", token_id, "label", label, "allow", rights, "grants",
                     grants);
}
