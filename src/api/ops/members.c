/* See members.h. Runs on the loop's thread; the replica answers later. */
#include "api/ops/members.h"

#include "front/caller.h"
#include "front/request.h"
#include "http/body.h"
#include "http/forward.h"
#include "http/h2o/guard_body.h"
#include "http/query.h"
#include "http/respond.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BODY_BYTES_MAX 65536

/* ---- Changes of the membership ---- */

/* Returns the reason for a failure, in the replica's own words if there are any. */
static const char *change_reason(const struct replica_operation *operation)
{
    const char *detail = operation->change->detail;

    return detail[0] != '\0' ? detail : replica_strerror(operation->status);
}

/* Returns true if the operation failed. The request is then answered. After REPLICA_UNKNOWN,
 * REPLICA_UNREACHABLE or REPLICA_NOT_LEADER the change may still happen. After any other error
 * nothing was changed. */
static bool failed(struct request *request, const struct replica_operation *operation)
{
    struct loop *loop = request->loop;
    const char *reason = change_reason(operation);

    switch (operation->status) {
    case 0:
        return false;
    case REPLICA_CONFLICT:
        respond_error(request_take(request), loop, 409, "conflict", reason, OUTCOME_NONE);
        break;
    case REPLICA_NO_MEMBER:
        respond_error(request_take(request), loop, 404, "no_such_member", reason, OUTCOME_NONE);
        break;
    case REPLICA_UNREACHABLE:
        respond_unavailable(request_take(request), loop, "unavailable", reason, OUTCOME_UNKNOWN);
        break;
    case REPLICA_NOT_LEADER:
        /* If a transfer had begun, another leader would mean success. So it did not begin, and the
         * client can simply go to the leader. */
        if (operation->type == REPLICA_TRANSFER) {
            respond_redirect(request_take(request), loop);
        } else {
            respond_redirect_begun(request_take(request), loop);
        }
        break;
    default:
        respond_replica_error(request, operation->status, true);
    }
    return true;
}

/* Takes over the object. */
static void done(struct request *request, json_t *object)
{
    struct loop *loop = request->loop;

    respond_object(request_take(request), loop, object, JSON_COMPACT);
}

static void joined(struct request *request, const struct replica_operation *operation)
{
    if (!failed(request, operation)) {
        done(request, json_pack("{s:s,s:b}", "id", operation->change->join.name, "joined", true));
    }
}

static void removed(struct request *request, const struct replica_operation *operation)
{
    if (!failed(request, operation)) {
        done(request, json_pack("{s:s,s:b}", "id", operation->change->name, "removed", true));
    }
}

static void replaced(struct request *request, const struct replica_operation *operation)
{
    if (!failed(request, operation)) {
        done(request, json_pack("{s:s,s:s}", "id", operation->change->join.name, "replaced",
                                operation->change->name));
    }
}

static void role_changed(struct request *request, const struct replica_operation *operation)
{
    if (!failed(request, operation)) {
        done(request, json_pack("{s:s,s:s}", "id", operation->change->name, "role",
                                operation->type == REPLICA_PROMOTE ? "voter" : "observer"));
    }
}

/* Returns the name of a member, or "" if it is not known. */
static const char *member_name(const struct replica_status *status, uint64_t raft_id)
{
    for (size_t i = 0; i < status->n_members; i++) {
        if (status->members[i].raft_id == raft_id) {
            return status->members[i].name;
        }
    }
    return "";
}

static void transferred(struct request *request, const struct replica_operation *operation)
{
    struct replica_status status;

    if (!failed(request, operation)) {
        replica_status(request->loop->server->options.replica, &status);
        done(request,
             json_pack("{s:s}", "leader", member_name(&status, operation->change->leader_id)));
    }
}

static bool leads_elsewhere(struct loop *loop)
{
    loop_view_renew(loop);
    return loop->view.role != REPLICA_LEADER && loop->view.leader_len > 0;
}

/* Submits a copy of the change and waits for the replica. */
static void change_submit(h2o_req_t *req, struct loop *loop, enum replica_operation_type type,
                          struct replica_change *change,
                          void (*replied)(struct request *, const struct replica_operation *))
{
    struct replica_operation *operation;
    struct request *request;

    change->forward = forward_wanted(req, loop);
    if (!change->forward && leads_elsewhere(loop)) {
        respond_redirect(req, loop);
        return;
    }
    request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    request->no_timeout = true; /* The replica has a longer timeout of its own */
    request->lent = malloc(sizeof(*change));
    if (request->lent == NULL) {
        respond_replica_error(request, REPLICA_NO_MEMORY, true);
        return;
    }
    operation = replica_change_new(type, memcpy(request->lent, change, sizeof(*change)));
    if (operation == NULL) {
        respond_error(request_take(request), loop, 400, "invalid_body",
                      "\"id\" must be 1 to 64 letters, digits, dots, dashes and underscores",
                      OUTCOME_NONE);
    } else {
        request_submit(request, operation, replied);
    }
}

static bool body_fits(h2o_req_t *req, struct loop *loop)
{
    char message[100];

    if (req->entity.len <= BODY_BYTES_MAX) {
        return true;
    }
    snprintf(message, sizeof(message), "the body has %s%zu bytes; at most %d are allowed here",
             guard_body_at_least(req), req->entity.len, BODY_BYTES_MAX);
    respond_error(req, loop, 413, "body_too_large", message, OUTCOME_NONE);
    return false;
}

/* Reads the body. Returns false if the request was refused and answered. */
static bool join_read(h2o_req_t *req, struct loop *loop, struct replica_join *ret_join)
{
    struct body_error error;

    if (!body_fits(req, loop)) {
        return false;
    }
    if (body_join_parse(req->entity.base, req->entity.len, ret_join, &error)) {
        return true;
    }
    respond_error(req, loop, error.status, error.code, error.message, OUTCOME_NONE);
    return false;
}

static void join_take(h2o_req_t *req, struct loop *loop, bool observer)
{
    struct replica_change change = {0};
    struct uri_query query;

    if (query_read(req, loop, &query) && join_read(req, loop, &change.join) &&
        caller_may_join(req, loop, change.join.name)) {
        change.join.observer = observer;
        change_submit(req, loop, REPLICA_JOIN, &change, joined);
    }
}

void join_endpoint(h2o_req_t *req, struct loop *loop)
{
    join_take(req, loop, false);
}

void observers_endpoint(h2o_req_t *req, struct loop *loop)
{
    join_take(req, loop, true);
}

void leave_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct replica_change change = {.is_own = true};
    struct uri_query query;

    if (query_read(req, loop, &query) && join_read(req, loop, &change.join) &&
        caller_may_join(req, loop, change.join.name)) {
        memcpy(change.name, change.join.name, sizeof(change.name));
        change_submit(req, loop, REPLICA_REMOVE, &change, removed);
    }
}

void transfer_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct replica_change change = {0};
    struct uri_query query;
    struct body_error error;

    if (!query_read(req, loop, &query) || !body_fits(req, loop)) {
        return;
    }
    if (body_transfer_parse(req->entity.base, req->entity.len, change.name, &error)) {
        change_submit(req, loop, REPLICA_TRANSFER, &change, transferred);
    } else {
        respond_error(req, loop, error.status, error.code, error.message, OUTCOME_NONE);
    }
}

/* Reads the member's name and the query into `ret_change`. Returns false if the request was refused
 * and answered. */
static bool target_read(h2o_req_t *req, struct loop *loop, const char *name, size_t name_len,
                        struct replica_change *ret_change)
{
    struct uri_query query;
    long decoded_len;

    if (!query_read(req, loop, &query)) {
        return false;
    }
    /* Decoding never makes a text longer. */
    decoded_len =
        name_len < sizeof(ret_change->name) ? uri_decode(name, name_len, ret_change->name) : -1;
    if (decoded_len < 1 || memchr(ret_change->name, '\0', (size_t)decoded_len) != NULL) {
        respond_error(req, loop, 400, "invalid_name",
                      "the id of a node is 1 to 64 letters, digits, dots, dashes and underscores",
                      OUTCOME_NONE);
        return false;
    }
    ret_change->name[decoded_len] = '\0';
    ret_change->force = query.force;
    return true;
}

/* The changes of a member, by the end of the path. The last one has none. */
static const struct member_route {
    const char *suffix;
    const char *method;
    enum replica_operation_type type;
    void (*replied)(struct request *request, const struct replica_operation *operation);
} member_routes[] = {{"/replace", "POST", REPLICA_REPLACE, replaced},
                     {"/promote", "POST", REPLICA_PROMOTE, role_changed},
                     {"/demote", "POST", REPLICA_DEMOTE, role_changed},
                     {"", "DELETE", REPLICA_REMOVE, removed}};

void member_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    const struct member_route *route = member_routes;
    struct replica_change change = {0};
    size_t suffix_len;

    while (suffix_len = strlen(route->suffix),
           path_len <= suffix_len ||
               memcmp(path + path_len - suffix_len, route->suffix, suffix_len) != 0) {
        route++;
    }
    if (!h2o_memis(req->method.base, req->method.len, route->method, strlen(route->method))) {
        respond_not_allowed(req, loop, route->method);
        return;
    }
    if (target_read(req, loop, path, path_len - suffix_len, &change) &&
        (route->type != REPLICA_REPLACE || join_read(req, loop, &change.join))) {
        change_submit(req, loop, route->type, &change, route->replied);
    }
}

/* ---- The members ---- */

static const char *role_of(const struct replica_member *member)
{
    switch (member->role) {
    case REPLICA_MEMBER_VOTER:
        return "voter";
    case REPLICA_MEMBER_OBSERVER:
        return "observer";
    default:
        return "spare";
    }
}

/* Only the leader knows how far a member is behind, and when it last heard from it. */
static json_t *progress_json(const struct replica_member *member,
                             const struct replica_status *status, json_t *object)
{
    uint64_t last = status->last_log_index;

    if (object == NULL || status->role != REPLICA_LEADER) {
        return object;
    }
    json_object_set_new(object, "matchIndex", json_integer((json_int_t)member->match_index));
    json_object_set_new(
        object, "lag",
        json_integer((json_int_t)(last > member->match_index ? last - member->match_index : 0)));
    json_object_set_new(object, "lastContactMs",
                        member->last_contact_ms != UINT64_MAX
                            ? json_integer((json_int_t)member->last_contact_ms)
                            : json_null());
    return object;
}

static json_t *member_json(const struct replica_member *member, const struct replica_status *status)
{
    char raft_id[17];

    snprintf(raft_id, sizeof(raft_id), "%016" PRIx64, member->raft_id);
    return progress_json(member, status,
                         json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:b}", "id", member->name,
                                   "raftId", raft_id, "httpAddr", member->http_address, "raftAddr",
                                   member->raft_address, "role", role_of(member), "version",
                                   member->version, "leader", member->raft_id == status->leader_id,
                                   "tooFarBehind", member->too_far_behind));
}

void members_report(struct report *report)
{
    struct loop *loop = report->loop;
    struct replica_status status;

    if (loop_lacks_state(loop)) {
        report_error(report, 503, "no_leader", "this node belongs to no cluster yet");
        return;
    }
    json_t *members = json_array();
    replica_status(loop->server->options.replica, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        json_array_append_new(members, member_json(&status.members[i], &status));
    }
    report_object(report, json_pack("{s:o}", "members", members), JSON_COMPACT);
}
