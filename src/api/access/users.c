/* The endpoints of /users, which manage users, their roles and their tokens. No response contains a
 * hash of a password or token. A token's secret appears only in the response that creates it. */
#include "api/access/access.h"
#include "api/access/input.h"
#include "api/access/submit.h"
#include "base/clock.h"
#include "runtime/expiry_time.h"
#include "security/grant_json.h"
#include "security/token.h"

#include <string.h>

#define TOKEN_TTL_MS_MAX (100ll * 365 * 24 * 3600 * 1000)

/* ---- Listing the users, and reading one user ---- */

static json_t *roles_write(const struct grants_user *user)
{
    json_t *roles = json_array();
    for (size_t i = 0; i < user->n_roles; i++) {
        json_array_append_new(roles, json_string(user->roles[i]));
    }
    return roles;
}

static json_t *user_write(const struct grants_user *user)
{
    json_t *others = user->n_others > 0 ? json_array() : NULL, *tokens = json_array();
    for (size_t i = 0; i < user->n_others; i++) {
        json_array_append_new(others, roles_write(&user->others[i]));
    }
    for (size_t i = 0; i < user->n_tokens; i++) {
        char id[ACCESS_TOKEN_ID_BYTES];
        access_token_id(&user->tokens[i], id);
        json_array_append_new(tokens,
                              json_pack("{ss ss so*}", "id", id, "label", user->tokens[i].label,
                                        "expires_ms", grant_json_expiry(&user->tokens[i])));
    }
    const bool has_password = grants_user_is_local(user) && user->password[0] != '\0';
    return json_pack("{ss so sb so so* so*}", "name", user->item.name, "roles", roles_write(user),
                     "password", has_password, "tokens", tokens, "issuer",
                     grant_json_issuer_of(user), "other_roles", others);
}

void access_users_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    json_t *users = json_array();
    for (size_t i = 0; i < grants->users.n; i++) {
        json_array_append_new(users, user_write(grants_user_at(grants, i)));
    }
    respond_object(req, loop, json_pack("{so}", "users", users), JSON_COMPACT);
}

void access_user_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    struct input_path segments;
    if (!input_path_read(req, loop, path, length, &segments)) {
        return;
    }
    const struct grants_user *user = grants_user(loop_grants(loop), segments.parts[0]);
    if (user == NULL) {
        access_refuse(req, loop, GRANTS_NO_USER);
    } else {
        respond_object(req, loop, user_write(user), JSON_COMPACT);
    }
}

/* ---- Creating, changing and deleting a user ---- */

#define ROLES_ALLOWED "a list of names, such as [\"app\"]"

struct user_fields {
    h2o_iovec_t password;
    struct body_slice roles;
};

static bool roles_read(h2o_req_t *req, struct loop *loop, struct body_slice names,
                       struct grants_change *change)
{
    const char **roles = h2o_mem_alloc_pool(&req->pool, (names.n + 1) * sizeof(*roles));
    for (size_t i = 0; i < names.n; i++, names.at += strlen(names.at) + 1) {
        if (!grants_name_valid(names.at, strlen(names.at))) {
            return input_refuse(req, loop, "roles must be " ROLES_ALLOWED);
        }
        roles[i] = names.at;
    }
    change->roles = roles;
    change->n_roles = names.n;
    return true;
}

/* Initializes *ret_submission, the description of a change for access_submit(), from the URL path
 * after /users/, such as NAME, NAME/roles/ROLE or NAME/tokens/ID. Returns false if it has sent an
 * error response. */
static bool submission_begin(const struct write_request *write, enum grants_verb verb,
                             struct access_submission *ret_submission)
{
    struct input_path *segments = h2o_mem_alloc_pool(&write->req->pool, sizeof(*segments));
    if (!input_path_read(write->req, write->loop, write->rest.base, write->rest.len, segments)) {
        return false;
    }
    *ret_submission = (struct access_submission){
        .change = {.verb = verb, .name = segments->parts[0]}, .rights = GRANTS_RIGHT_ADMIN};
    if (verb == GRANTS_TOKEN_REMOVE) {
        ret_submission->token_id = segments->parts[2];
    } else if (segments->n == 3) {
        ret_submission->change.roles = &segments->parts[2];
        ret_submission->change.n_roles = 1;
    }
    return true;
}

/* Submits a change that is fully described by the request's path, and needs no body. */
static void path_submit(const struct write_request *write, enum grants_verb verb)
{
    struct access_submission submission;
    if (submission_begin(write, verb, &submission)) {
        access_submit(write->req, write->loop, &submission);
    }
}

void access_user_put_endpoint(const struct write_request *write)
{
    static const struct body_field fields[] = {
        {INPUT_PASSWORD_FIELD(struct user_fields), .is_nullable = true},
        {BODY_FIELD("roles", BODY_AS_STRINGS, struct user_fields, roles), .allowed = ROLES_ALLOWED},
        {0}};
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    const enum grants_verb verb = write->none_match.is_given ? GRANTS_USER_ADD
                                  : write->match.is_given    ? GRANTS_USER_UPDATE
                                                             : GRANTS_USER_SET;
    struct access_submission submission;
    if (!submission_begin(write, verb, &submission)) {
        return;
    }
    struct user_fields given = {0};
    const struct fields_body *body = input_body(req, loop, fields, &given);
    if (body == NULL ||
        (given.roles.at != NULL && !roles_read(req, loop, given.roles, &submission.change))) {
        return;
    }
    submission.password = given.password;
    /* null removes the password. */
    submission.change.password =
        given.password.base == NULL && input_has(body, "password") ? "" : NULL;
    access_submit(req, loop, &submission);
}

void access_user_remove_endpoint(const struct write_request *write)
{
    path_submit(write, GRANTS_USER_REMOVE);
}

void access_user_grant_endpoint(const struct write_request *write)
{
    path_submit(write, GRANTS_USER_GRANT);
}

void access_user_revoke_endpoint(const struct write_request *write)
{
    path_submit(write, GRANTS_USER_REVOKE);
}

/* ---- Adding and removing a user's tokens ---- */

/* Whether a secret that the client has chosen can serve as a token. It must be valid in an HTTP
 * header, and must not look like a session token from /login. */
static bool secret_valid(h2o_iovec_t secret)
{
    for (size_t i = 0; i < secret.len; i++) {
        if ((unsigned char)secret.base[i] <= ' ' || (unsigned char)secret.base[i] > '~') {
            return false;
        }
    }
    return secret.len >= TOKEN_BYTES_MIN && secret.len < TOKEN_TEXT_BYTES &&
           !token_is_login(secret.base, secret.len);
}

/* Returns the time of the cluster's clock that is `ttl_ms` from now. */
static uint64_t expiry_after(uint64_t ttl_ms)
{
    const uint64_t cluster_ms = expiry_time_at_most(UINT64_MAX);
    return expiry_time_from_unix((cluster_ms != UINT64_MAX ? cluster_ms : clock_wall_ms()) +
                                 ttl_ms);
}

struct token_fields {
    h2o_iovec_t label, secret;
    uint64_t ttl_ms;
};

void access_token_add_endpoint(const struct write_request *write)
{
    static const struct body_field fields[] = {
        {BODY_FIELD("label", BODY_AS_TEXT, struct token_fields, label)},
        {BODY_FIELD("secret", BODY_AS_TEXT, struct token_fields, secret)},
        {BODY_FIELD("ttl_ms", BODY_AS_INTEGER, struct token_fields, ttl_ms), .min = 1,
         .max = TOKEN_TTL_MS_MAX, .allowed = "a whole number of milliseconds, from 1 to 100 years"},
        {0}};
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct access_submission submission;
    struct token_fields given = {0};
    if (!submission_begin(write, GRANTS_TOKEN_ADD, &submission) ||
        input_body(req, loop, fields, &given) == NULL) {
        return;
    }
    const h2o_iovec_t label = given.label;
    char *made = h2o_mem_alloc_pool(&req->pool, TOKEN_TEXT_BYTES);
    submission.is_random = given.secret.base == NULL;
    if (label.len > 0 && !grants_name_valid(label.base, label.len)) {
        input_refuse(req, loop,
                     "label must be a text of at most 128 bytes without control characters");
    } else if (!submission.is_random && !secret_valid(given.secret)) {
        input_refuse(req, loop, "secret must have 32 to 255 characters of ASCII without blanks");
    } else if (submission.is_random && !token_make(made)) {
        respond_unavailable(req, loop, "out_of_memory", "there are no random numbers",
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        struct grants_token *token = h2o_mem_alloc_pool(&req->pool, sizeof(*token));
        submission.secret = submission.is_random ? made : given.secret.base;
        token_digest(submission.secret, strlen(submission.secret), token->digest);
        memcpy(token->label, label.len > 0 ? label.base : "", label.len + 1);
        token->expires_ms = given.ttl_ms != 0 ? expiry_after(given.ttl_ms) : 0;
        submission.change.token = token;
        access_submit(req, loop, &submission);
    }
}

void access_token_remove_endpoint(const struct write_request *write)
{
    path_submit(write, GRANTS_TOKEN_REMOVE);
}
