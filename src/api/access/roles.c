/* /roles and /auth: see access.h. */
#include "api/access/access.h"
#include "api/access/role_json.h"
#include "api/access/submit.h"

#include <string.h>

/* The role root is there, whether it was added or not. */
static json_t *root_write(void)
{
    return json_pack("{ss s[s] s[]}", "name", GRANTS_ROOT, "allow", right_name(RIGHT_ADMIN),
                     "grants");
}

static void roles_list(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    json_t *roles = json_pack("[o]", root_write());
    for (size_t i = 0; i < grants->roles.n; i++) {
        if (strcmp(grants->roles.items[i]->name, GRANTS_ROOT) != 0) {
            json_array_append_new(roles, role_json_write(grants_role_at(grants, i)));
        }
    }
    respond_object(req, loop, json_pack("{so}", "roles", roles), JSON_COMPACT);
}

static void role_get(h2o_req_t *req, struct loop *loop, const char *name)
{
    const struct grants_role *role = grants_role(loop_grants(loop), name);
    if (strcmp(name, GRANTS_ROOT) == 0) {
        respond_object(req, loop, root_write(), JSON_COMPACT);
    } else if (role == NULL) {
        access_refuse(req, loop, GRANTS_NO_ROLE);
    } else {
        respond_object(req, loop, role_json_write(role), JSON_COMPACT);
    }
}

static void role_change(h2o_req_t *req, struct loop *loop, const char *name, enum grants_verb verb)
{
    struct submission submission = {.change = {.verb = verb, .name = name}};
    if (strcmp(name, GRANTS_ROOT) == 0) {
        access_refuse(req, loop, GRANTS_BUILT_IN);
    } else if (verb == GRANTS_ROLE_REMOVE || role_json_read(req, loop, &submission.change)) {
        access_submit(req, loop, &submission);
    }
}

static void role_answer(h2o_req_t *req, struct loop *loop, const char *name)
{
    bool adds;
    if (!form_is_taken(req, loop, "GET, HEAD, PUT, DELETE")) {
        return;
    }
    if (form_method_is(req, "GET, HEAD")) {
        role_get(req, loop, name);
    } else if (form_method_is(req, "DELETE")) {
        role_change(req, loop, name, GRANTS_ROLE_REMOVE);
    } else if (form_star(req, loop, H2O_TOKEN_IF_NONE_MATCH, &adds)) {
        role_change(req, loop, name, adds ? GRANTS_ROLE_ADD : GRANTS_ROLE_SET);
    }
}

void roles_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    struct form_path form;
    if (!form_path_read(req, loop, path, length, &form)) {
        return;
    }
    const bool grants = form.n == 2 && strcmp(form.parts[1], "grant") == 0;
    if (form.n == 0) {
        if (form_is_taken(req, loop, "GET, HEAD")) {
            roles_list(req, loop);
        }
    } else if (form.n == 1) {
        role_answer(req, loop, form.parts[0]);
    } else if (grants || (form.n == 2 && strcmp(form.parts[1], "revoke") == 0)) {
        if (form_is_taken(req, loop, "POST")) {
            role_change(req, loop, form.parts[0], grants ? GRANTS_ROLE_GRANT : GRANTS_ROLE_REVOKE);
        }
    } else {
        respond_error(req, loop, 404, "no_such_path",
                      "below a role there are grant and revoke; write a / in a name as %2F",
                      OUTCOME_NONE);
    }
}

void auth_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (!form_is_taken(req, loop, "GET, HEAD, PUT")) {
        return;
    }
    if (!form_method_is(req, "PUT")) {
        const struct grants *grants = loop_grants(loop);
        respond_object(req, loop,
                       json_pack("{sI sb}", "version", (json_int_t)grants->version, "enabled",
                                 grants->enabled),
                       JSON_COMPACT);
        return;
    }
    const json_t *body = form_body(req, loop, "enabled");
    const json_t *enabled = json_object_get(body, "enabled");
    if (json_is_boolean(enabled)) {
        const struct submission submission = {
            .change.verb = json_is_true(enabled) ? GRANTS_ENABLE : GRANTS_DISABLE};
        access_submit(req, loop, &submission);
    } else if (body != NULL) {
        form_refuse(req, loop, "enabled must be true or false");
    }
}
