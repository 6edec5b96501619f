/* Checks the rights of an HTTP request's caller, and builds the responses that refuse a caller or a
 * password. */
#include "front/http/caller.h"

#include "front/http/parts.h"
#include "front/http/respond.h"
#include "front/http/watcher_listing.h"
#include "front/loop/credentials.h"
#include "front/loop/newcomer.h"
#include "front/loop/passwords.h"
#include "security/tls/tls.h"
#include "state/grants/change.h"

#include <inttypes.h>
#include <stdio.h>

/* Returns the message of a 401 response, which tells the client how to authenticate. */
static const char *unknown_text(const struct grants *grants, const struct grants_identity *identity)
{
    if (grants->enabled && !grants_has_admin(grants)) {
        return "a salvage has left no administrator. Add one on the node's own machine, with the "
               "certificate of root: tierkv user add NAME --role root";
    }
    if (identity->kind != GRANTS_IDENTITY_NONE) {
        return "the user, password or token is wrong, or no longer valid";
    }
    if (!grants->enabled && grants->users.n > 0) {
        return "this needs a client certificate, a token, or a user and password. While rights are "
               "not "
               "checked for everybody, only the node's own machine does without them";
    }
    return grants->enabled ? "this needs a client certificate, a token, or a user and password; "
                             "curl sends them after a redirect only with --location-trusted"
                           : "this cluster has no administrator yet. Add one on a node's own "
                             "machine, or with the certificate of root: tierkv user add NAME "
                             "--role root";
}

/* Returns the value for WWW-Authenticate. A request with a Bearer token or a tierkv-client header
 * gets Bearer. Basic would make a browser open its password dialog, while the page's script waits.
 */
static const char *challenge_of(const h2o_req_t *req)
{
    const h2o_iovec_t value = parts_header(req, "authorization");
    return credentials_bearer_read(value).len < value.len ||
                   h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-client"), -1) != -1
               ? "Bearer realm=\"tierkv\""
               : "Basic realm=\"tierkv\", charset=\"UTF-8\"";
}

static void unknown_refuse(h2o_req_t *req, struct loop *loop, const char *message)
{
    const char *challenge = challenge_of(req);
    respond_header(req, &H2O_TOKEN_WWW_AUTHENTICATE->buf, challenge, strlen(challenge));
    respond_error(req, loop, 401, "unauthenticated", message, RESPOND_OUTCOME_NOT_APPLIED);
}

/* Refuses a caller on a new node that has not yet received the cluster's users. The status is 503,
 * except that TierKV's own programs get 401 for /status: other nodes and `tierkv members replace`
 * recognize an empty node by the 401. That 401 comes with a Retry-After header, which tells
 * libtierkv that another node may know the caller. */
static void newcomer_refuse(h2o_req_t *req, struct loop *loop)
{
    const size_t length = parts_path(req).len;
    if (!h2o_memis(req->path.base, length, H2O_STRLIT("/status")) ||
        strncmp(watcher_listing_client(req), "tierkv/", strlen("tierkv/")) != 0) {
        respond_unavailable(req, loop, "no_leader", NEWCOMER_TEXT, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    respond_header(req, &H2O_TOKEN_RETRY_AFTER->buf, H2O_STRLIT("1"));
    unknown_refuse(req, loop, NEWCOMER_TEXT);
}

void caller_refuse(h2o_req_t *req, struct loop *loop, enum grants_verdict verdict, unsigned rights)
{
    const struct grants_identity *identity = &caller_of(req)->identity;
    if (newcomer_is(loop)) {
        newcomer_refuse(req, loop);
        return;
    }
    if (verdict == GRANTS_VERDICT_UNKNOWN) {
        unknown_refuse(req, loop, unknown_text(loop_grants(loop), identity));
        return;
    }
    char message[GRANTS_NAME_BYTES_MAX + 128];
    snprintf(message, sizeof(message), "%s lacks the right %s for this%s", identity->name,
             grants_right_name(rights),
             (rights & GRANTS_RIGHT_SCHEMA) != 0 ? ", or schema on a prefix of the rule's name"
                                                 : "");
    respond_error(req, loop, 403, "forbidden", message, RESPOND_OUTCOME_NOT_APPLIED);
}

bool caller_may(h2o_req_t *req, struct loop *loop, unsigned rights, struct grants_scope scope)
{
    const enum grants_verdict verdict = caller_check(loop, caller_of(req), rights, scope);
    if (verdict != GRANTS_VERDICT_ALLOWED) {
        caller_refuse(req, loop, verdict, rights);
    }
    return verdict == GRANTS_VERDICT_ALLOWED;
}

bool caller_may_join(h2o_req_t *req, struct loop *loop, const char *name)
{
    const struct grants_scope node = {
        .shape = GRANTS_SCOPE_NODE, .from = name, .from_len = strlen(name)};
    struct caller named = *caller_of(req);
    if (named.identity.kind == GRANTS_IDENTITY_NODE &&
        tls_names_have_node(connection_of(req)->certificate, name)) {
        memcpy(named.identity.name, name, node.from_len + 1);
    }
    return caller_has(loop, &named, GRANTS_RIGHT_JOIN, node) ||
           caller_may(req, loop, GRANTS_RIGHT_JOIN, node);
}

void caller_password_refuse(h2o_req_t *req, struct loop *loop, const struct password_answer *answer)
{
    if (answer->result == LOGIN_WRONG) {
        caller_new(req)->identity = answer->identity;
        caller_refuse(req, loop, GRANTS_VERDICT_UNKNOWN, GRANTS_RIGHT_SELF);
    } else if (answer->result == LOGIN_SLOWED) {
        char *seconds = h2o_mem_alloc_pool(&req->pool, sizeof(H2O_UINT64_LONGEST_STR));
        const int n = sprintf(seconds, "%" PRIu64, (answer->wait_ms + 999) / 1000);
        h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_RETRY_AFTER, NULL, seconds,
                       (size_t)n);
        respond_error(req, loop, 429, "too_many_logins",
                      "too many wrong passwords came from this address: wait, and try again",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (answer->result == LOGIN_BUSY) {
        respond_unavailable(req, loop, "busy", "too many logins wait on this node: try again",
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        respond_unavailable(req, loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NOT_APPLIED);
    }
}
