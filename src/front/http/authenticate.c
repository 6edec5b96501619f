/* Authenticates and dispatches an HTTP request:
 *
 * - Find the route. The API itself answers an unknown path.
 * - Identify the caller by token, password or client certificate. A password is checked on another
 *   thread, and the request waits meanwhile.
 * - Check the right that the route needs, then run the handler or refuse the request.
 */
#include "front/http/authenticate.h"

#include "front/http/api.h"
#include "front/http/host.h"
#include "front/http/origin.h"
#include "front/http/parts.h"
#include "front/http/respond.h"
#include "front/loop/credentials.h"
#include "front/loop/newcomer.h"
#include "front/loop/passwords.h"

#include <string.h>

/* The route and the Authorization header of a request. The struct is copied to the request's pool
 * while a password is checked. */
struct passing {
    const struct route_table *table;
    const struct route *row;
    h2o_iovec_t authorization;
};

/* Checks that the identified caller may use the route, then runs the handler or refuses the
 * request. */
static void route(h2o_req_t *req, struct loop *loop, const struct passing *passing)
{
    const struct route *row = passing->row;

    if (route_is_shut(loop, row)) {
        respond_unavailable(req, loop, "no_leader", loop->view.shut_cause,
                            RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (caller_of(req)->identity.kind == GRANTS_IDENTITY_NONE &&
        row->rights != ROUTE_RIGHTS_PUBLIC && !origin_was_allowed(req) &&
        !host_admit_anonymous(req, loop)) {
        return;
    }
    const h2o_iovec_t path = parts_path(req);
    const enum grants_verdict verdict = route_check(loop, caller_of(req), row, req->method, path);
    if (verdict != GRANTS_VERDICT_ALLOWED) {
        caller_refuse(req, loop, verdict, row->rights);
    } else {
        passing->table->dispatch(req, loop, row, path);
    }
}

static void password_checked(struct request *request, const struct password_answer *answer)
{
    const struct passing *passing = request->own;
    struct loop *loop = request->loop;
    const struct source source = request->caller->source;
    h2o_req_t *req = request_take(request);
    if (answer->result != LOGIN_DONE &&
        grants_identity_is_checked(loop_grants(loop), &answer->identity)) {
        caller_password_refuse(req, loop, answer);
        return;
    }
    *caller_new(req) = (struct caller){answer->identity, source};
    if (answer->result == LOGIN_DONE) {
        caller_remember(connection_of(req), passing->authorization, &answer->identity, UINT64_MAX);
    }
    route(req, loop, passing);
}

/* Handles a request with Basic authentication: starts the password check, or dispatches or refuses
 * the request at once. Returns false, and does nothing, if the Authorization header has no
 * password. */
static bool handle_basic_auth(h2o_req_t *req, struct loop *loop, const struct passing *passing,
                              struct caller *caller)
{
    h2o_iovec_t name, password;
    if (!credentials_basic_read(&req->pool, passing->authorization, &name, &password)) {
        return false;
    }
    caller_identify(connection_of(req), (h2o_iovec_t){0}, caller);
    const struct grants *grants = loop_grants(loop);
    if (grants->users.n == 0 && !grants_identity_is_checked(grants, &caller->identity)) {
        route(req, loop, passing); /* No users exist, so the password must be meant for a proxy. */
        return true;
    }
    /* A new node that has not yet received the cluster's users does not check the password. Without
     * the users, even a correct password would count as wrong, and throttle all logins that come
     * through the same proxy. */
    if (grants_identity_is_checked(grants, &caller->identity) && newcomer_is(loop)) {
        caller_refuse(req, loop, GRANTS_VERDICT_UNKNOWN, passing->row->rights);
        return true;
    }
    struct request *request = request_new(req, loop);
    if (request != NULL) {
        request->own =
            memcpy(h2o_mem_alloc_pool(&req->pool, sizeof(*passing)), passing, sizeof(*passing));
        password_begin_check(request, name, password, password_checked);
    }
    return true;
}

void authenticate_request(h2o_req_t *req, struct loop *loop)
{
    const size_t length = parts_path(req).len;
    const struct http_api *api = loop->server->options.api;
    const struct route_table *table = api->table_of(req->path.base, length);
    struct passing passing = {.table = table,
                              .row = route_find(table, req->method, req->path.base, length)};
    if (passing.row == NULL) {
        table->unknown(req, loop);
        return;
    }
    struct caller *caller = caller_new(req);
    const bool is_public = passing.row->rights == ROUTE_RIGHTS_PUBLIC;
    if (is_public && req->entity.len > ROUTE_PUBLIC_BODY_BYTES_MAX) {
        respond_error(req, loop, 413, "body_too_large",
                      "at a path that needs no identity, the body may have 16 KiB",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (api->admit != NULL && !api->admit(req, loop, h2o_iovec_init(req->path.base, length))) {
        return;
    }
    if (newcomer_shuts(loop, passing.row->rights)) {
        respond_unavailable(req, loop, "no_leader", NEWCOMER_TEXT, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    h2o_iovec_t token = {0};
    if (!is_public && table->token_find != NULL) {
        token = table->token_find(req);
    }
    const ssize_t at = is_public || token.len > 0
                           ? -1
                           : h2o_find_header(&req->headers, H2O_TOKEN_AUTHORIZATION, -1);
    if (at != -1) {
        passing.authorization = req->headers.entries[at].value;
        token = credentials_bearer_read(passing.authorization);
        if (caller_recall(connection_of(req), token, caller)) {
            route(req, loop, &passing);
            return;
        }
        if (handle_basic_auth(req, loop, &passing, caller)) {
            return;
        }
    }
    caller_identify(connection_of(req), token, caller);
    route(req, loop, &passing);
}
