/* Looks up issuers, and matches the claims of a token against their trusts. */
#include "state/grants/issuer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct grants_issuer *grants_issuer(const struct grants *grants, const char *name)
{
    for (size_t i = 0; i < grants->issuers.n; i++) {
        if (strcmp(grants->issuers.items[i]->name, name) == 0) {
            return grants_issuer_at(grants, i);
        }
    }
    return NULL;
}

const struct grants_issuer *grants_issuer_of(const struct grants *grants, const char *user)
{
    for (size_t i = 0; i < grants->issuers.n; i++) {
        if (issuer_owns_name(grants->issuers.items[i]->name, user)) {
            return grants_issuer_at(grants, i);
        }
    }
    return NULL;
}

bool issuer_name_fits(const char *name)
{
    return strlen(name) <= ISSUER_NAME_BYTES_MAX && strchr(name, ':') == NULL;
}

bool issuer_owns_name(const char *issuer, const char *user)
{
    const size_t n = strlen(issuer);
    return strncmp(user, issuer, n) == 0 && user[n] == ':';
}

/* ---- Matching claims ---- */

static bool value_is(const json_t *value, const char *text)
{
    if (json_is_boolean(value)) {
        return strcmp(json_is_true(value) ? "true" : "false", text) == 0;
    }
    if (json_is_integer(value)) {
        char digits[24];
        snprintf(digits, sizeof(digits), "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        return strcmp(digits, text) == 0;
    }
    return json_is_string(value) && json_string_length(value) == strlen(text) &&
           strcmp(json_string_value(value), text) == 0;
}

bool issuer_claim_is(const json_t *claim, const char *text)
{
    for (size_t i = 0; i < json_array_size(claim); i++) {
        if (value_is(json_array_get(claim, i), text)) {
            return true;
        }
    }
    return value_is(claim, text);
}

static bool trust_matches(const json_t *trust, const json_t *claims)
{
    json_t *wanted = json_object_get(trust, "claims");
    for (void *at = json_object_iter(wanted); at != NULL; at = json_object_iter_next(wanted, at)) {
        if (!issuer_claim_is(json_object_get(claims, json_object_iter_key(at)),
                             json_string_value(json_object_iter_value(at)))) {
            return false;
        }
    }
    return true;
}

/* Inserts a role at its place, unless it is there. Returns false if the list is full. */
static bool role_insert(struct issuer_roles *roles, const char *name)
{
    size_t i = 0;
    while (i < roles->n && strcmp(roles->names[i], name) < 0) {
        i++;
    }
    if (i < roles->n && strcmp(roles->names[i], name) == 0) {
        return true;
    }
    if (roles->n == GRANTS_USER_ROLES_MAX) {
        return false;
    }
    memmove(&roles->names[i + 1], &roles->names[i], (roles->n - i) * sizeof(*roles->names));
    roles->names[i] = name;
    roles->n++;
    return true;
}

bool issuer_roles_find(const struct grants *grants, const struct grants_issuer *issuer,
                       const json_t *claims, struct issuer_roles *ret_roles)
{
    struct issuer_roles roles = {0};
    for (size_t i = 0; i < json_array_size(issuer->trusts); i++) {
        const json_t *trust = json_array_get(issuer->trusts, i);
        const char *role = json_string_value(json_object_get(trust, "role"));
        /* A trust can outlive its role only if a salvage has dropped the role. */
        if (trust_matches(trust, claims) && grants_role_exists(grants, role) &&
            !role_insert(&roles, role)) {
            return false;
        }
    }
    *ret_roles = roles;
    return true;
}

bool issuer_roles_equal(const struct issuer_roles *roles, const struct grants_user *user)
{
    if (roles->n != user->n_roles) {
        return false;
    }
    for (size_t i = 0; i < roles->n; i++) {
        if (strcmp(roles->names[i], user->roles[i]) != 0) {
            return false;
        }
    }
    return true;
}
