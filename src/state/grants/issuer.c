/* Looks up issuers, and matches the claims of a token against their trusts. */
#include "state/grants/issuer.h"

#include "base/number.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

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

/* Returns the member that the first step of a JSON Pointer names, and advances *pointer past that
 * step. Returns NULL if there is none. */
static json_t *step_take(const json_t *object, const char **pointer)
{
    char member[GRANTS_NAME_BYTES_MAX + 1];
    size_t n = 0;
    const char *at = *pointer + 1;
    for (; *at != '\0' && *at != '/'; at++) {
        if (n == GRANTS_NAME_BYTES_MAX) {
            return NULL;
        }
        member[n] = *at;
        if (at[0] == '~' && (at[1] == '0' || at[1] == '1')) {
            at++;
            member[n] = *at == '0' ? '~' : '/';
        }
        n++;
    }
    member[n] = '\0';
    *pointer = at;
    return json_object_get(object, member);
}

json_t *issuer_claim_find(const json_t *claims, const char *name, bool may_be_nested)
{
    json_t *claim = json_object_get(claims, name);
    if (claim != NULL || !may_be_nested || *name != '/') {
        return claim;
    }
    claim = step_take(claims, &name);
    while (claim != NULL && *name != '\0') {
        claim = step_take(claim, &name);
    }
    return claim;
}

static bool says_yes(const json_t *claim)
{
    return json_is_true(claim) || json_integer_value(claim) == 1 ||
           (json_is_string(claim) && strcasecmp(json_string_value(claim), "true") == 0);
}

bool issuer_claim_is_unverified(const struct grants_issuer *issuer, const json_t *claims,
                                const json_t *claim)
{
    if (issuer->accept_unverified_email || claim == NULL ||
        claim != json_object_get(claims, "email")) {
        return false;
    }
    /* Entra ID has no email_verified. It says whether the owner of the domain is verified. */
    const json_t *domain = json_object_get(claims, "xms_edov");
    const json_t *address = json_object_get(claims, "email_verified");
    if (address == NULL) {
        return !says_yes(domain) && !issuer_claim_is(domain, "1");
    }
    return !says_yes(address) || issuer_claim_is(domain, "false") || issuer_claim_is(domain, "0");
}

bool issuer_has_audience(const struct grants_issuer *issuer, const char *audience)
{
    return audience != NULL &&
           (issuer_claim_is(json_object_get(issuer->settings, "audience"), audience) ||
            issuer_claim_is(json_object_get(issuer->settings, "client_id"), audience));
}

/* Whether any customer of a provider can get a token with this claim. */
static bool is_common(const struct grants_issuer *issuer, const char *name, const char *value)
{
    static const char *const names[] = {
        /* Of any token */
        "acr", "amr", "aud", "email_verified", "iss", "locale", "scope", "scp", "token_use", "typ",
        "ver", "xms_edov",
        /* Of GitHub Actions and GitLab CI. A fork has the same commits, and runners are shared. */
        "base_ref", "ci_config_sha", "deployment_tier", "environment", "environment_action",
        "environment_protected", "event_name", "head_ref", "job_source", "job_workflow_sha",
        "pipeline_source", "project_visibility", "ref", "ref_path", "ref_protected", "ref_type",
        "repository_visibility", "run_attempt", "run_number", "runner_environment", "runner_id",
        "sha", "user_access_level", "workflow", "workflow_sha",
        /* Of Buildkite, Bitbucket, CircleCI and other CI services */
        "branch", "branchName", "build_branch", "build_commit", "build_number", "build_source",
        "build_tag", "oidc.circleci.com/ssh-rerun", "oidc.circleci.com/vcs-ref", "pipeline_slug",
        "step_key",
        /* Of HCP Terraform, where these names are unique only within an organization */
        "terraform_project_name", "terraform_run_phase", "terraform_workspace_name"};
    name += *name == '/';
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return strcmp(name, "azp") == 0 && issuer_has_audience(issuer, value);
}

bool issuer_claims_are_common(const struct grants_issuer *issuer, json_t *wanted)
{
    for (void *at = json_object_iter(wanted); at != NULL; at = json_object_iter_next(wanted, at)) {
        if (!is_common(issuer, json_object_iter_key(at),
                       json_string_value(json_object_iter_value(at)))) {
            return false;
        }
    }
    return true;
}

static enum issuer_match trust_match(const struct grants_issuer *issuer, const json_t *trust,
                                     const json_t *claims)
{
    json_t *wanted = json_object_get(trust, "claims");
    const bool is_nested = json_is_true(json_object_get(trust, "nested"));
    bool is_unverified = false;
    for (void *at = json_object_iter(wanted); at != NULL; at = json_object_iter_next(wanted, at)) {
        const json_t *claim = issuer_claim_find(claims, json_object_iter_key(at), is_nested);
        if (!issuer_claim_is(claim, json_string_value(json_object_iter_value(at)))) {
            return ISSUER_MATCH_NONE;
        }
        is_unverified |= issuer_claim_is_unverified(issuer, claims, claim);
    }
    if (is_unverified) {
        return ISSUER_MATCH_UNVERIFIED;
    }
    return issuer_claims_are_common(issuer, wanted) ? ISSUER_MATCH_COMMON : ISSUER_MATCH_FULL;
}

bool issuer_trust_matches(const struct grants_issuer *issuer, const json_t *trust,
                          const json_t *claims)
{
    return trust_match(issuer, trust, claims) == ISSUER_MATCH_FULL;
}

enum issuer_match issuer_match_closest(const struct grants_issuer *issuer, const json_t *claims)
{
    enum issuer_match closest = ISSUER_MATCH_NONE;
    for (size_t i = 0; i < json_array_size(issuer->trusts); i++) {
        const enum issuer_match match =
            trust_match(issuer, json_array_get(issuer->trusts, i), claims);
        closest = match > closest ? match : closest;
    }
    return closest;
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
        if (issuer_trust_matches(issuer, trust, claims) && grants_role_exists(grants, role) &&
            !role_insert(&roles, role)) {
            return false;
        }
    }
    *ret_roles = roles;
    return true;
}

static bool roles_equal(const struct issuer_roles *roles, const struct grants_user *user)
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

const struct grants_user *issuer_roles_set(const struct issuer_roles *roles,
                                           const struct grants_user *user)
{
    for (size_t i = 0; user != NULL && i <= user->n_others; i++) {
        if (roles_equal(roles, grants_user_set_at(user, i))) {
            return grants_user_set_at(user, i);
        }
    }
    return NULL;
}

/* ---- The limit on users ---- */

size_t issuer_users_room(const struct grants *grants)
{
    size_t n = 0;
    for (size_t i = 0; i < grants->users.n; i++) {
        n += !grants_user_is_local(grants_user_at(grants, i));
    }
    if (n >= ISSUER_USERS_MAX || grants->users.n >= GRANTS_USERS_MAX) {
        return 0;
    }
    return number_min(ISSUER_USERS_MAX - n, GRANTS_USERS_MAX - grants->users.n);
}

bool issuer_user_is_at_risk(const struct grants *grants, const struct grants_issuer *issuer,
                            const struct grants_user *user)
{
    if (issuer_users_room(grants) > ISSUER_USERS_MAX / 2) {
        return false;
    }
    size_t n_older = 0, n_newer = 0;
    for (size_t i = 0; i < grants->users.n; i++) {
        const struct grants_user *other = grants_user_at(grants, i);
        if (issuer_owns_name(issuer->item.name, other->item.name)) {
            n_older += other->signed_in < user->signed_in;
            n_newer += other->signed_in > user->signed_in;
        }
    }
    return n_newer > n_older;
}
