/* /users: see access.h. No answer has a hash, and a secret stands only in the answer that makes it. */
#include "api/access/access.h"
#include "api/access/form.h"
#include "api/access/submit.h"
#include "security/token.h"

#include <string.h>

/* ---- Reading ---- */

static json_t *user_write(const struct grants_user *user)
{
    json_t *roles = json_array(), *tokens = json_array();
    for (size_t i = 0; i < user->n_roles; i++) {
        json_array_append_new(roles, json_string(user->roles[i]));
    }
    for (size_t i = 0; i < user->n_tokens; i++) {
        char id[TOKEN_ID_BYTES];
        access_token_id(&user->tokens[i], id);
        json_array_append_new(tokens,
                              json_pack("{ss ss}", "id", id, "label", user->tokens[i].label));
    }
    return json_pack("{ss so sb so}", "name", user->item.name, "roles", roles, "password",
                     user->password[0] != '\0', "tokens", tokens);
}

static void users_list(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    json_t *users = json_array();
    for (size_t i = 0; i < grants->users.n; i++) {
        json_array_append_new(users, user_write(grants_user_at(grants, i)));
    }
    respond_object(req, loop, json_pack("{so}", "users", users), JSON_COMPACT);
}

static void user_get(h2o_req_t *req, struct loop *loop, const char *name)
{
    const struct grants_user *user = grants_user(loop_grants(loop), name);
    if (user == NULL) {
        access_refuse(req, loop, GRANTS_NO_USER);
    } else {
        respond_object(req, loop, user_write(user), JSON_COMPACT);
    }
}

/* ---- Users ---- */

static bool roles_read(h2o_req_t *req, struct loop *loop, const json_t *list,
                       struct grants_change *change)
{
    const size_t n = json_array_size(list);
    const char **roles = h2o_mem_alloc_pool(&req->pool, (n + 1) * sizeof(*roles));
    bool valid = json_is_array(list);
    for (size_t i = 0; i < n && valid; i++) {
        const h2o_iovec_t name = form_text(json_array_get(list, i));
        valid = grants_name_valid(name.base, name.len);
        roles[i] = name.base;
    }
    change->roles = roles;
    change->n_roles = n;
    return valid || form_refuse(req, loop, "roles must be a list of names, such as [\"app\"]");
}

static void user_put(h2o_req_t *req, struct loop *loop, struct submission *submission)
{
    bool adds, updates;
    const json_t *body = form_star(req, loop, H2O_TOKEN_IF_NONE_MATCH, &adds) &&
                                 form_star(req, loop, H2O_TOKEN_IF_MATCH, &updates)
                             ? form_body(req, loop, "password, roles")
                             : NULL;
    if (body == NULL) {
        return;
    }
    const json_t *password = json_object_get(body, "password"),
                 *roles = json_object_get(body, "roles");
    submission->change.verb = adds      ? GRANTS_USER_ADD
                              : updates ? GRANTS_USER_UPDATE
                                        : GRANTS_USER_SET;
    submission->change.password = json_is_null(password) ? "" : NULL;
    if ((password == NULL || json_is_null(password) ||
         form_password(req, loop, body, &submission->password)) &&
        (roles == NULL || roles_read(req, loop, roles, &submission->change))) {
        access_submit(req, loop, submission);
    }
}

static void user_answer(h2o_req_t *req, struct loop *loop, struct submission *submission)
{
    if (!form_is_taken(req, loop, "GET, HEAD, PUT, DELETE")) {
        return;
    }
    if (form_method_is(req, "PUT")) {
        user_put(req, loop, submission);
    } else if (form_method_is(req, "DELETE")) {
        submission->change.verb = GRANTS_USER_REMOVE;
        access_submit(req, loop, submission);
    } else {
        user_get(req, loop, submission->change.name);
    }
}

static void user_role_answer(h2o_req_t *req, struct loop *loop, const char *role,
                             struct submission *submission)
{
    if (form_is_taken(req, loop, "PUT, DELETE")) {
        const char **roles = h2o_mem_alloc_pool(&req->pool, sizeof(*roles));
        *roles = role;
        submission->change.verb =
            form_method_is(req, "PUT") ? GRANTS_USER_GRANT : GRANTS_USER_REVOKE;
        submission->change.roles = roles;
        submission->change.n_roles = 1;
        access_submit(req, loop, submission);
    }
}

/* ---- Tokens ---- */

/* It must fit into a header field, and must not look like a login. */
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

static void token_add(h2o_req_t *req, struct loop *loop, struct submission *submission)
{
    const json_t *body =
        form_is_taken(req, loop, "POST") ? form_body(req, loop, "label, secret") : NULL;
    if (body == NULL) {
        return;
    }
    const json_t *given = json_object_get(body, "secret"), *label = json_object_get(body, "label");
    const h2o_iovec_t text = form_text(label);
    char *made = h2o_mem_alloc_pool(&req->pool, TOKEN_TEXT_BYTES);
    if (label != NULL &&
        (text.base == NULL || (text.len > 0 && !grants_name_valid(text.base, text.len)))) {
        form_refuse(req, loop,
                    "label must be a text of at most 128 bytes without control characters");
    } else if (given != NULL && !secret_valid(form_text(given))) {
        form_refuse(req, loop, "secret must have 32 to 255 characters of ASCII without blanks");
    } else if (given == NULL && !token_make(made)) {
        respond_unavailable(req, loop, "out_of_memory", "there are no random numbers",
                            OUTCOME_NOT_APPLIED);
    } else {
        struct grants_token *token = h2o_mem_alloc_pool(&req->pool, sizeof(*token));
        submission->secret = given != NULL ? json_string_value(given) : made;
        token_digest(submission->secret, strlen(submission->secret), token->digest);
        memcpy(token->label, text.len > 0 ? text.base : "", text.len + 1);
        submission->change.verb = GRANTS_TOKEN_ADD;
        submission->change.token = token;
        access_submit(req, loop, submission);
    }
}

/* In the request's pool. */
struct token_removal {
    struct submission submission;
    const char *id;
};

/* This node has applied all tokens that were added before the request came. */
static void token_find(struct request *request, const struct replica_operation *operation)
{
    struct token_removal *removal = request->own;
    struct submission *submission = &removal->submission;
    struct loop *loop = request->loop;

    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
        return;
    }
    h2o_req_t *req = request_take(request);
    if (!caller_may(req, loop, RIGHT_ADMIN, (struct scope){.shape = SCOPE_CLUSTER})) {
        return;
    }
    const struct grants_user *user = grants_user(loop_grants(loop), submission->change.name);
    for (size_t i = 0; user != NULL && i < user->n_tokens; i++) {
        char own[TOKEN_ID_BYTES];
        access_token_id(&user->tokens[i], own);
        if (strcmp(own, removal->id) == 0) {
            submission->change.verb = GRANTS_TOKEN_REMOVE;
            submission->change.token =
                memcpy(h2o_mem_alloc_pool(&req->pool, sizeof(user->tokens[i])), &user->tokens[i],
                       sizeof(user->tokens[i]));
            access_submit(req, loop, submission);
            return;
        }
    }
    access_refuse(req, loop, user == NULL ? GRANTS_NO_USER : GRANTS_NO_TOKEN);
}

static void token_remove(h2o_req_t *req, struct loop *loop, const char *id,
                         const struct submission *submission)
{
    struct request *request = form_is_taken(req, loop, "DELETE") ? request_new(req, loop) : NULL;
    if (request == NULL) {
        return;
    }
    struct token_removal *removal = h2o_mem_alloc_pool(&req->pool, sizeof(*removal));
    *removal = (struct token_removal){.submission = *submission, .id = id};
    request->own = removal;
    request_submit_consistent(request, token_find);
}

void users_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    struct form_path form;
    if (!form_path_read(req, loop, path, length, &form)) {
        return;
    }
    if (form.n == 0) {
        if (form_is_taken(req, loop, "GET, HEAD")) {
            users_list(req, loop);
        }
        return;
    }
    struct submission submission = {.change.name = form.parts[0], .rights = RIGHT_ADMIN};
    const bool of_tokens = form.n > 1 && strcmp(form.parts[1], "tokens") == 0;
    if (form.n == 1) {
        user_answer(req, loop, &submission);
    } else if (form.n == 3 && strcmp(form.parts[1], "roles") == 0) {
        user_role_answer(req, loop, form.parts[2], &submission);
    } else if (of_tokens && form.n == 2) {
        token_add(req, loop, &submission);
    } else if (of_tokens) {
        token_remove(req, loop, form.parts[2], &submission);
    } else {
        respond_error(req, loop, 404, "no_such_path",
                      "below a user there are roles/ROLE and tokens; write a / in a name as %2F",
                      OUTCOME_NONE);
    }
}
