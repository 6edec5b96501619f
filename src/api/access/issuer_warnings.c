/* Warns of issuers that cannot be told apart, and of trusts that probably match no token. */
#include "api/access/issuer_warnings.h"

#include <string.h>

static json_t *list_or_null(json_t *warnings)
{
    if (json_array_size(warnings) == 0) {
        json_decref(warnings);
        return NULL;
    }
    return warnings;
}

/* Warns of a name that begins like a JSON Pointer, but is none. `name` may be NULL. */
static void pointer_check(json_t *warnings, const char *name)
{
    if (name == NULL || *name != '/') {
        return;
    }
    for (const char *at = strchr(name, '~'); at != NULL; at = strchr(at + 1, '~')) {
        if (at[1] != '0' && at[1] != '1') {
            json_array_append_new(
                warnings, json_sprintf("%s is no valid JSON Pointer, so its ~ stands for itself: "
                                       "write ~0 for a ~ in a name, and ~1 for a slash",
                                       name));
            return;
        }
    }
}

/* ---- Issuers ---- */

static bool have_same(const json_t *a, const json_t *b, const char *member)
{
    return json_equal(json_object_get(a, member), json_object_get(b, member));
}

/* Whether two issuers of one URL have a key in common. Without a key set, both fetch the same. */
static bool share_key(const json_t *key_set, const json_t *other_set)
{
    const json_t *keys = json_object_get(key_set, "keys");
    const json_t *others = json_object_get(other_set, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++) {
        for (size_t k = 0; k < json_array_size(others); k++) {
            const json_t *key = json_array_get(keys, i), *other = json_array_get(others, k);
            if (have_same(key, other, "n") || have_same(key, other, "x")) {
                return true;
            }
        }
    }
    return key_set == NULL && other_set == NULL;
}

json_t *issuer_warnings_of_settings(const struct grants *grants, const char *name,
                                    const json_t *settings)
{
    const char *audience = json_string_value(json_object_get(settings, "audience"));
    const char *client_id = json_string_value(json_object_get(settings, "client_id"));
    json_t *warnings = json_array();
    const json_t *audit_claims = json_object_get(settings, "audit_claims");
    pointer_check(warnings, json_string_value(json_object_get(settings, "name_claim")));
    for (size_t i = 0; i < json_array_size(audit_claims); i++) {
        pointer_check(warnings, json_string_value(json_array_get(audit_claims, i)));
    }
    for (size_t i = 0; i < grants->issuers.n; i++) {
        const struct grants_issuer *other = grants_issuer_at(grants, i);
        const int order = strcmp(other->item.name, name);
        if (order != 0 && have_same(settings, other->settings, "url") &&
            (issuer_has_audience(other, audience) || issuer_has_audience(other, client_id)) &&
            share_key(json_object_get(settings, "keys"), other->keys)) {
            json_array_append_new(
                warnings, json_sprintf("the issuer %s has the same URL, audience and keys, so ID "
                                       "tokens sign in only with %s: give each its own audience",
                                       other->item.name, order < 0 ? other->item.name : name));
        }
    }
    return list_or_null(warnings);
}

/* ---- Trusts ---- */

json_t *issuer_warnings_of_trust(json_t *claims)
{
    json_t *warnings = json_array();
    for (void *at = json_object_iter(claims); at != NULL; at = json_object_iter_next(claims, at)) {
        const char *name = json_object_iter_key(at);
        const char *value = json_string_value(json_object_iter_value(at));
        pointer_check(warnings, name);
        if (strchr(value, '*') != NULL) {
            json_array_append_new(
                warnings, json_sprintf("* is no wildcard: the claim %s must have exactly this "
                                       "value, with the *",
                                       name));
        }
        /* Providers' own names with dots are URLs or have a domain before a slash. */
        if (strchr(name, '.') != NULL && strpbrk(name, "/:") == NULL) {
            json_array_append_new(warnings,
                                  json_sprintf("%s names a top-level claim; name a nested one with "
                                               "slashes, like /realm_access/roles",
                                               name));
        }
    }
    return list_or_null(warnings);
}
