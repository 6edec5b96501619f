/* The endpoints of /issuers, and /roles/ROLE/trust and /distrust. No response contains a client
 * secret. */
#include "api/access/issuers.h"

#include "api/access/access.h"
#include "api/access/input.h"
#include "api/access/issuer_warnings.h"
#include "api/access/submit.h"
#include "base/text.h"
#include "security/grant_json.h"
#include "security/sign_in/id_token.h"

#define TEXT_BYTES_MAX     1024 /* The longest URL, audience, client id, secret, scope or claim */
#define DOCUMENT_BYTES_MAX (128u << 10) /* The largest body, with its keys and authority */
#define SCOPES_MAX         32
#define CLAIMS_MAX         16 /* In a trust, and for the audit trail */
#define SESSION_MS_MIN     1000
#define SESSION_MS_MAX     (INT64_C(30) * 24 * 3600 * 1000)

#define COMMON_TRUST_TEXT                                                                          \
    "any customer of the provider can get a token with these claims: add a claim that names you, " \
    "such as sub, repository or groups"

/* ---- Reading issuers and trusts ---- */

/* Returns a copy of a trust, which says why if it matches nobody. */
static json_t *trust_write(const struct grants_issuer *issuer, const json_t *trust)
{
    json_t *shown = json_deep_copy(trust);
    if (issuer_claims_are_common(issuer, json_object_get(trust, "claims"))) {
        json_object_set_new(shown, "disabled", json_string(COMMON_TRUST_TEXT));
    }
    return shown;
}

static json_t *trusts_write(const struct grants_issuer *issuer)
{
    json_t *trusts = json_array();
    for (size_t i = 0; i < json_array_size(issuer->trusts); i++) {
        json_array_append_new(trusts, trust_write(issuer, json_array_get(issuer->trusts, i)));
    }
    return trusts;
}

static json_t *issuer_write(const struct grants_issuer *issuer)
{
    json_t *json = json_pack("{ss}", "name", issuer->item.name);
    if (json_object_update_new(json, grant_json_issuer(issuer->settings)) != 0 ||
        json_object_set_new(json, "trusts", trusts_write(issuer)) != 0) {
        json_decref(json);
        return NULL;
    }
    return json;
}

void access_issuers_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    json_t *issuers = json_array();
    for (size_t i = 0; i < grants->issuers.n; i++) {
        json_array_append_new(issuers, issuer_write(grants_issuer_at(grants, i)));
    }
    respond_object(req, loop, json_pack("{so}", "issuers", issuers), JSON_COMPACT);
}

void access_issuer_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    struct input_path segments;
    if (!input_path_read(req, loop, path, length, &segments)) {
        return;
    }
    const struct grants_issuer *issuer = grants_issuer(loop_grants(loop), segments.parts[0]);
    if (issuer == NULL) {
        access_refuse(req, loop, GRANTS_NO_ISSUER);
    } else {
        respond_object(req, loop, issuer_write(issuer), JSON_COMPACT);
    }
}

json_t *issuers_add_trusts(const struct grants *grants, json_t *role)
{
    const json_t *name = json_object_get(role, "name");
    json_t *trusts = json_array();
    for (size_t i = 0; i < grants->issuers.n; i++) {
        const struct grants_issuer *issuer = grants_issuer_at(grants, i);
        for (size_t k = 0; k < json_array_size(issuer->trusts); k++) {
            const json_t *trust = json_array_get(issuer->trusts, k);
            if (json_equal(json_object_get(trust, "role"), name)) {
                json_t *shown = json_pack("{ss}", "issuer", issuer->item.name);
                json_object_update_new(shown, trust_write(issuer, trust));
                json_object_del(shown, "role");
                json_array_append_new(trusts, shown);
            }
        }
    }
    if (json_array_size(trusts) > 0) {
        json_object_set(role, "trusts", trusts);
    }
    json_decref(trusts);
    return role;
}

/* ---- Checking the settings of an issuer ---- */

static bool is_short_text(const json_t *value)
{
    return input_string(value) != NULL && json_string_length(value) <= TEXT_BYTES_MAX;
}

/* The settings as the table reads them. The stored settings are the body's own tree. */
struct issuer_fields {
    const char *url, *audience, *client_id, *name_claim;
    struct body_slice scopes, audit_claims;
    uint64_t longest_session_ms;
    bool accept_unverified_email;
};

#define FIELD(member, type) BODY_FIELD(#member, type, struct issuer_fields, member)
#define TEXT_ALLOWED        "a text of 1 to 1024 bytes"
#define TEXT_FIELD(member)                                                                         \
    FIELD(member, BODY_AS_STRING), .min = 1, .max = TEXT_BYTES_MAX, .allowed = TEXT_ALLOWED
#define SCOPES_ALLOWED       "a list of at most 32 texts"
#define AUDIT_CLAIMS_ALLOWED "a list of at most 16 names, each of 1 to 128 bytes"

static const struct body_field issuer_fields[] = {
    {TEXT_FIELD(url)},
    {TEXT_FIELD(audience)},
    {TEXT_FIELD(client_id)},
    {.name = "client_secret"},
    {TEXT_FIELD(name_claim)},
    {FIELD(scopes, BODY_AS_STRINGS), .max = SCOPES_MAX, .allowed = SCOPES_ALLOWED},
    {.name = "authority"},
    {.name = "keys"},
    {FIELD(longest_session_ms, BODY_AS_INTEGER), .min = SESSION_MS_MIN, .max = SESSION_MS_MAX,
     .allowed = "a whole number of milliseconds, from 1 second to 30 days"},
    {FIELD(audit_claims, BODY_AS_STRINGS), .max = CLAIMS_MAX, .allowed = AUDIT_CLAIMS_ALLOWED},
    {FIELD(accept_unverified_email, BODY_AS_FLAG)},
    {.name = "nested"},
    {0}};

static bool is_scope(const char *, size_t n)
{
    return n > 0 && n <= TEXT_BYTES_MAX;
}

/* Whether a JSON Web Key Set has a private or a symmetric key. */
static bool has_secret_key(const json_t *key_set)
{
    const json_t *keys = json_object_get(key_set, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *key = json_array_get(keys, i);
        if (json_object_get(key, "d") != NULL || json_object_get(key, "k") != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns what is wrong with the settings, or NULL. `settings` has the hidden ones. */
static const char *settings_fault(const struct issuer_fields *given, const json_t *settings)
{
    const json_t *keys = json_object_get(settings, "keys");
    const json_t *secret = json_object_get(settings, "client_secret");
    const json_t *authority = json_object_get(settings, "authority");
    const bool has_client_id = given->client_id != NULL;
    if (!text_begins(given->url, strlen(given->url), "https://") &&
        (keys == NULL || has_client_id)) {
        return "url must begin with https://";
    }
    if (!has_client_id && given->audience == NULL) {
        return "audience or client_id is needed, so that tokens for other services are refused";
    }
    if (secret != NULL && !is_short_text(secret)) {
        return "client_secret must be " TEXT_ALLOWED;
    }
    if (!has_client_id && secret != NULL) {
        return "client_secret needs client_id";
    }
    if (!body_strings_all(given->scopes, is_scope)) {
        return "scopes must be " SCOPES_ALLOWED;
    }
    if (!body_strings_all(given->audit_claims, grants_name_valid)) {
        return "audit_claims must be " AUDIT_CLAIMS_ALLOWED;
    }
    if (authority != NULL && (input_string(authority) == NULL ||
                              strstr(input_string(authority), "-BEGIN CERTIFICATE-") == NULL)) {
        return "authority must be certificates in PEM";
    }
    if (has_secret_key(keys)) {
        return "keys must have only public keys";
    }
    if (keys != NULL && !id_token_keys_are_usable(keys)) {
        return "keys must be a JSON Web Key Set, {\"keys\":[…]}, with an RSA key of at least 2048 "
               "bits or a P-256 key";
    }
    return NULL;
}

/* ---- Changing issuers and trusts ---- */

/* A body may say "nested":true only if it names a nested claim. Returns false if it has sent an
 * error response. */
static bool nested_check(h2o_req_t *req, struct loop *loop, const struct fields_body *body,
                         bool is_nested)
{
    const struct body_member *nested = body_object_find(&body->object, "nested");
    if (nested != NULL && !(body_member_is_true(nested) && is_nested)) {
        return input_refuse(req, loop,
                            "nested can only be true, for a claim whose name begins with a slash");
    }
    return true;
}

/* No response shows the settings below, so a client cannot send them again. It sends true instead,
 * and this function puts the stored value there. They are kept only for the same provider, because
 * the secret must reach no other. Returns false if it has sent an error response. */
static bool hidden_settings_keep(h2o_req_t *req, struct loop *loop, const char *name,
                                 json_t *settings)
{
    static const char *const members[] = {"client_secret", "authority", "keys"};
    const struct grants_issuer *issuer = grants_issuer(loop_grants(loop), name);
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
        if (!json_is_true(json_object_get(settings, members[i]))) {
            continue;
        }
        if (issuer == NULL || json_object_get(issuer->settings, members[i]) == NULL) {
            return input_refuse(req, loop, "%s is not stored, so it cannot be kept", members[i]);
        }
        if (!issuer_claim_is(json_object_get(settings, "url"), issuer->url)) {
            return input_refuse(
                req, loop, "%s is not kept for another url: give it anew, or unset it", members[i]);
        }
        /* If the copy fails, true stays and is refused as a wrong value. */
        json_object_set_new(settings, members[i],
                            json_deep_copy(json_object_get(issuer->settings, members[i])));
    }
    return true;
}

void access_issuer_put_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct input_path segments;
    if (!input_path_read(req, loop, write->rest.base, write->rest.len, &segments)) {
        return;
    }
    if (!issuer_name_fits(segments.parts[0])) {
        respond_error(req, loop, 400, "invalid_name",
                      "the name of an issuer has at most 64 bytes, and no colon",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (req->entity.len > DOCUMENT_BYTES_MAX) {
        respond_error(req, loop, 413, "body_too_large",
                      "the settings of an issuer may have 128 KiB", RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    struct issuer_fields given = {0};
    const struct fields_body *body = input_body(req, loop, issuer_fields, &given);
    if (body == NULL) {
        return;
    }
    if (given.url == NULL) {
        input_refuse(req, loop, "url is needed: the claim iss of the provider's tokens");
        return;
    }
    json_t *settings =
        input_tree(req, loop, (struct body_slice){req->entity.base, req->entity.len}, json_loadb);
    if (settings == NULL || !hidden_settings_keep(req, loop, segments.parts[0], settings)) {
        return;
    }
    const char *fault = settings_fault(&given, settings);
    if (fault != NULL) {
        input_refuse(req, loop, "%s", fault);
        return;
    }
    const bool is_nested = given.name_claim != NULL && *given.name_claim == '/';
    if (!nested_check(req, loop, body, is_nested)) {
        return;
    }
    if (is_nested) {
        json_object_set_new(settings, "nested", json_true());
    }
    json_t *warnings = issuer_warnings_of_settings(loop_grants(loop), segments.parts[0], settings);
    const struct access_submission submission = {
        .warnings = input_keep(req, warnings),
        .change = {.verb = GRANTS_ISSUER_SET,
                   .name = segments.parts[0],
                   .settings = input_text(req, loop, json_dumps(settings, JSON_COMPACT))}};
    if (submission.change.settings != NULL) {
        access_submit(req, loop, &submission);
    }
}

void access_issuer_remove_endpoint(const struct write_request *write)
{
    struct input_path segments;
    if (input_path_read(write->req, write->loop, write->rest.base, write->rest.len, &segments)) {
        const struct access_submission submission = {
            .change = {.verb = GRANTS_ISSUER_REMOVE, .name = segments.parts[0]}};
        access_submit(write->req, write->loop, &submission);
    }
}

static bool claims_are_valid(json_t *claims)
{
    for (void *at = json_object_iter(claims); at != NULL; at = json_object_iter_next(claims, at)) {
        const char *name = json_object_iter_key(at);
        if (!grants_name_valid(name, strlen(name)) || !is_short_text(json_object_iter_value(at))) {
            return false;
        }
    }
    return json_object_size(claims) > 0 && json_object_size(claims) <= CLAIMS_MAX;
}

static bool has_nested_claim(json_t *claims)
{
    for (void *at = json_object_iter(claims); at != NULL; at = json_object_iter_next(claims, at)) {
        if (*json_object_iter_key(at) == '/') {
            return true;
        }
    }
    return false;
}

/* Whether a claim is known to name a person, a group or an account that no stranger can name alike.
 * This decides only about new trusts, so the list may change between releases. */
static bool has_owner_claim(json_t *claims)
{
    static const char *const names[] = {
        /* Of people and their groups */
        "sub", "email", "groups", "roles", "hd", "oid", "tid", "cognito:groups",
        "realm_access/roles",
        /* Of GitHub Actions and GitLab CI */
        "repository", "repository_id", "repository_owner", "repository_owner_id", "workflow_ref",
        "namespace_id", "namespace_path", "project_id", "project_path",
        /* Of Buildkite, Bitbucket, CircleCI, HCP Terraform and Kubernetes */
        "organization_id", "organization_slug", "repositoryUuid", "workspaceUuid",
        "oidc.circleci.com/project-id", "terraform_organization_id", "terraform_workspace_id",
        "kubernetes.io/namespace"};
    for (void *at = json_object_iter(claims); at != NULL; at = json_object_iter_next(claims, at)) {
        const char *name = json_object_iter_key(at);
        for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
            if (strcmp(name + (*name == '/'), names[i]) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool is_stored(const struct grants_issuer *issuer, const char *role, json_t *claims)
{
    json_t *wanted = json_pack("{ss sO so*}", "role", role, "claims", claims, "nested",
                               has_nested_claim(claims) ? json_true() : NULL);
    bool is_found = false;
    for (size_t i = 0; i < json_array_size(issuer->trusts) && !is_found; i++) {
        is_found = json_equal(json_array_get(issuer->trusts, i), wanted);
    }
    json_decref(wanted);
    return is_found;
}

/* Checks that a trust admits no strangers. With "force", the administrator says that one of its
 * claims names an owner. Returns false if it has sent an error response. */
static bool owner_check(h2o_req_t *req, struct loop *loop, const struct grants_change *change,
                        json_t *claims, bool forces)
{
    const struct grants_issuer *issuer = grants_issuer(loop_grants(loop), change->issuer);
    if (issuer == NULL) {
        return true; /* The change itself fails. */
    }
    if (issuer_claims_are_common(issuer, claims)) {
        return input_refuse(req, loop, COMMON_TRUST_TEXT);
    }
    if (forces || has_owner_claim(claims) || is_stored(issuer, change->name, claims)) {
        return true;
    }
    return input_refuse(req, loop,
                        "none of these claims is known to name you: add one, such as sub, "
                        "repository or groups. If no other customer of the provider can get them, "
                        "add --force (\"force\":true)");
}

struct trust_fields {
    const char *issuer;
    const struct body_member *claims;
    bool forces;
};

#define TRUST_FIELDS                                                                               \
    {BODY_FIELD("issuer", BODY_AS_STRING, struct trust_fields, issuer), .min = 1,                  \
     .is_required = true, .allowed = "the name of an issuer"},                                     \
    {                                                                                              \
        BODY_FIELD("claims", BODY_AS_MEMBER, struct trust_fields, claims)                          \
    }

static const struct body_field distrust_fields[] = {TRUST_FIELDS, {0}};
static const struct body_field trust_fields[] = {
    TRUST_FIELDS,
    {.name = "nested"},
    {BODY_FIELD("force", BODY_AS_FLAG, struct trust_fields, forces)},
    {0}};

static void trust_change(const struct write_request *write, enum grants_verb verb)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct input_path segments;
    if (!input_path_read(req, loop, write->rest.base, write->rest.len, &segments)) {
        return;
    }
    struct trust_fields given = {0};
    const struct fields_body *body =
        input_body(req, loop, verb == GRANTS_ROLE_TRUST ? trust_fields : distrust_fields, &given);
    if (body == NULL) {
        return;
    }
    struct access_submission submission = {
        .change = {.verb = verb, .name = segments.parts[0], .issuer = given.issuer}};
    if (given.claims == NULL && verb == GRANTS_ROLE_DISTRUST) {
        access_submit(req, loop, &submission);
        return;
    }
    json_t *claims = NULL;
    if (given.claims != NULL && body_member_is_object(given.claims)) {
        claims =
            input_tree(req, loop, (struct body_slice){given.claims->value, given.claims->value_len},
                       json_loadb);
        if (claims == NULL) {
            return;
        }
    }
    if (!claims_are_valid(claims)) {
        input_refuse(req, loop,
                     "claims must have 1 to %d claims, each " TEXT_ALLOWED
                     ", such as {\"groups\":\"shop\"}",
                     CLAIMS_MAX);
        return;
    }
    if (!nested_check(req, loop, body, has_nested_claim(claims))) {
        return;
    }
    if (verb == GRANTS_ROLE_TRUST && has_nested_claim(claims)) {
        submission.change.settings = "{\"nested\":true}";
    }
    if (verb == GRANTS_ROLE_TRUST) {
        if (!owner_check(req, loop, &submission.change, claims, given.forces)) {
            return;
        }
        submission.warnings = input_keep(req, issuer_warnings_of_trust(claims));
    }
    submission.change.claims = input_text(req, loop, json_dumps(claims, JSON_COMPACT));
    if (submission.change.claims != NULL) {
        access_submit(req, loop, &submission);
    }
}

void access_role_trust_endpoint(const struct write_request *write)
{
    trust_change(write, GRANTS_ROLE_TRUST);
}

void access_role_distrust_endpoint(const struct write_request *write)
{
    trust_change(write, GRANTS_ROLE_DISTRUST);
}
