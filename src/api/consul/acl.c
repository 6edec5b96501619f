/* Consul's /v1/acl/ endpoints, of which only token/self is supported. Also sends authentication and
 * permission errors with Consul's status codes and texts. */
#include "api/consul/acl.h"

#include "api/consul/answer.h"
#include "front/http/caller.h"
#include "front/http/endpoint.h"
#include "front/loop/caller.h"
#include "state/catalog/item.h"

#include <stdio.h>
#include <string.h>

/* The body of a 401 response. Clients compare it with Consul's text, so it must not change. */
#define DISABLED "ACL support disabled"

void acl_other_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (loop_grants(loop)->users.n == 0) {
        answer_text(req, loop, 401, DISABLED);
    } else {
        answer_text(req, loop, 400,
                    "This server has no ACL API but GET /v1/acl/token/self: users, roles and "
                    "tokens are managed by /users and /roles");
    }
}

static json_t *self_json(const struct grants_identity *identity, const struct grants_user *user)
{
    char accessor[CATALOG_UUID_BYTES];
    catalog_uuid(identity->kind == GRANTS_IDENTITY_TOKEN ? identity->proof : 0, accessor);
    json_t *roles = json_array();
    for (size_t i = 0; user != NULL && i < user->n_roles; i++) {
        json_array_append_new(roles, json_pack("{s:s, s:s}", "ID", "", "Name", user->roles[i]));
    }
    return json_pack("{s:s, s:s, s:[], s:o, s:b}", "AccessorID", accessor, "Description",
                     identity->name, "Policies", "Roles", roles, "Local", 0);
}

void acl_self_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct grants_identity *identity = &caller_of(req)->identity;
    const struct grants *grants = loop_grants(loop);
    if (grants->users.n == 0) {
        answer_text(req, loop, 401, DISABLED);
    } else if (!endpoint_method_is(req, "GET")) {
        answer_not_allowed(req, loop, "GET");
    } else if (identity->kind == GRANTS_IDENTITY_NONE || identity->kind == GRANTS_IDENTITY_WRONG) {
        /* The caller has no valid credentials. Such a request reaches this endpoint while the
         * server does not enforce rights yet. */
        answer_text(req, loop, 403, "ACL not found");
    } else {
        answer_value(req, loop, self_json(identity, grants_identity_user(grants, identity)));
    }
}

/* Consul uses 403 both for an unknown token and for a missing right. Its clients tell the two apart
 * by the beginning of the response's text. */
bool acl_answer_error(h2o_req_t *req, struct loop *loop, const char *code, const char *message)
{
    const bool is_unknown = strcmp(code, "unauthenticated") == 0;
    if (strcmp(code, "too_many_logins") == 0) {
        answer_text(req, loop, 429, message);
    } else if (is_unknown && caller_of(req)->identity.kind != GRANTS_IDENTITY_NONE) {
        answer_text(req, loop, 403, "ACL not found");
    } else if (is_unknown && loop_grants(loop)->enabled) {
        answer_text(req, loop, 403,
                    "Permission denied: anonymous token lacks the right for this; send a token in "
                    "X-Consul-Token");
    } else if (is_unknown || strcmp(code, "forbidden") == 0) {
        answer_refuse(req, loop, 403, "Permission denied: %s", message);
    } else {
        return false;
    }
    return true;
}
