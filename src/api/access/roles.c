/* The endpoints /roles, which manages roles, and /auth, which turns authentication on and off. */
#include "api/access/access.h"
#include "api/access/issuers.h"
#include "api/access/role_json.h"
#include "api/access/submit.h"

#include <string.h>

/* The built-in role root exists even if nobody has added it. */
static const struct grants_role root = {.item.name = (char[]){GRANTS_ROOT}};

static json_t *role_write(const struct grants *grants, const struct grants_role *role)
{
    return issuers_add_trusts(grants, role_json_write(role));
}

void access_roles_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    json_t *roles = json_pack("[o]", role_write(grants, &root));
    for (size_t i = 0; i < grants->roles.n; i++) {
        if (strcmp(grants->roles.items[i]->name, GRANTS_ROOT) != 0) {
            json_array_append_new(roles, role_write(grants, grants_role_at(grants, i)));
        }
    }
    respond_object(req, loop, json_pack("{so}", "roles", roles), JSON_COMPACT);
}

void access_role_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    struct input_path segments;
    if (!input_path_read(req, loop, path, length, &segments)) {
        return;
    }
    const char *name = segments.parts[0];
    const struct grants *grants = loop_grants(loop);
    const struct grants_role *role =
        strcmp(name, GRANTS_ROOT) == 0 ? &root : grants_role(grants, name);
    if (role == NULL) {
        access_refuse(req, loop, GRANTS_NO_ROLE);
    } else {
        respond_object(req, loop, role_write(grants, role), JSON_COMPACT);
    }
}

static void role_change(const struct write_request *write, enum grants_verb verb)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct input_path segments;
    if (!input_path_read(req, loop, write->rest.base, write->rest.len, &segments)) {
        return;
    }
    struct access_submission submission = {.change = {.verb = verb, .name = segments.parts[0]}};
    if (strcmp(segments.parts[0], GRANTS_ROOT) == 0) {
        access_refuse(req, loop, GRANTS_BUILT_IN);
    } else if (verb == GRANTS_ROLE_REMOVE || role_json_read(req, loop, &submission.change)) {
        access_submit(req, loop, &submission);
    }
}

void access_role_put_endpoint(const struct write_request *write)
{
    role_change(write, write->none_match.is_given ? GRANTS_ROLE_ADD : GRANTS_ROLE_SET);
}

void access_role_remove_endpoint(const struct write_request *write)
{
    role_change(write, GRANTS_ROLE_REMOVE);
}

void access_role_grant_endpoint(const struct write_request *write)
{
    role_change(write, GRANTS_ROLE_GRANT);
}

void access_role_revoke_endpoint(const struct write_request *write)
{
    role_change(write, GRANTS_ROLE_REVOKE);
}

void access_auth_get_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);
    respond_object(
        req, loop,
        json_pack("{sI sb}", "version", (json_int_t)grants->version, "enabled", grants->enabled),
        JSON_COMPACT);
}

void access_auth_put_endpoint(const struct write_request *write)
{
    static const struct body_field fields[] = {{.name = "enabled",
                                                .type = BODY_AS_FLAG,
                                                .size = sizeof(bool),
                                                .is_required = true,
                                                .allowed = "true or false"},
                                               {0}};
    bool is_enabled = false;
    if (input_body(write->req, write->loop, fields, &is_enabled) != NULL) {
        const struct access_submission submission = {.change.verb = is_enabled ? GRANTS_ENABLE
                                                                               : GRANTS_DISABLE};
        access_submit(write->req, write->loop, &submission);
    }
}
