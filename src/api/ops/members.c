/* Serves the endpoints that list and change the cluster's members. A change is submitted to the
 * replica (this node's Raft layer), and the response is sent when its result arrives. Runs on the
 * loop's thread. */
#include "api/ops/members.h"

#include "core/monitor/monitor.h"
#include "front/http/body.h"
#include "front/http/call_error.h"
#include "front/http/forward.h"
#include "front/http/h2o/guard_body.h"
#include "front/http/respond.h"
#include "front/loop/caller.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BODY_BYTES_MAX 65536

/* ---- Changes of the membership ---- */

/* Sends the response to a membership change that has failed. After REPLICA_UNKNOWN,
 * REPLICA_UNREACHABLE or REPLICA_NOT_LEADER the change may still happen. After any other error
 * nothing was changed. */
static void failure_answer(struct request *request, const struct replica_operation *operation)
{
    struct loop *loop = request->loop;
    const char *detail = operation->change->detail;
    const char *reason = detail[0] != '\0' ? detail : replica_strerror(operation->status);

    switch (operation->status) {
    case REPLICA_CONFLICT:
    case REPLICA_REFUSED:
        respond_error(request_take(request), loop, 409, "conflict", reason, RESPOND_OUTCOME_NONE);
        break;
    case REPLICA_NO_MEMBER:
        respond_error(request_take(request), loop, 404, "no_such_member", reason,
                      RESPOND_OUTCOME_NONE);
        break;
    case REPLICA_UNREACHABLE:
        respond_unavailable(request_take(request), loop, "unavailable", reason,
                            RESPOND_OUTCOME_UNKNOWN);
        break;
    case REPLICA_NOT_LEADER:
        /* For a leadership transfer, this error means that the transfer never began: once it has
         * begun, a change of leader is reported as success. So the client can safely repeat the
         * request at the leader. */
        if (operation->type == REPLICA_TRANSFER) {
            respond_redirect(request_take(request), loop);
        } else {
            respond_redirect_begun(request_take(request), loop);
        }
        break;
    default:
        respond_replica_error(request, operation->status, true);
    }
}

static json_t *success_json(const struct loop *loop, const struct replica_operation *operation)
{
    const struct replica_change *change = operation->change;
    struct replica_status status;

    switch (operation->type) {
    case REPLICA_JOIN:
        return json_pack("{s:s,s:b}", "id", change->join.name, "joined", true);
    case REPLICA_REMOVE:
        return json_pack("{s:s,s:b}", "id", change->name, "removed", true);
    case REPLICA_REPLACE:
        return json_pack("{s:s,s:s}", "id", change->join.name, "replaced", change->name);
    case REPLICA_TRANSFER:
        replica_status(loop->server->options.replica, &status);
        const struct replica_member *leader = monitor_member(&status, change->leader_id);
        return json_pack("{s:s}", "leader", leader != NULL ? leader->name : "");
    default:
        return json_pack("{s:s,s:s}", "id", change->name, "role",
                         operation->type == REPLICA_PROMOTE ? "voter" : "observer");
    }
}

static void change_done(struct runner *runner)
{
    const struct replica_operation *operation = runner->call.reply;

    if (operation == NULL) {
        call_error_respond(runner, true);
    } else if (operation->status != 0) {
        failure_answer(runner->request, operation);
    } else {
        json_t *object = success_json(runner->loop, operation);
        respond_object(request_take(runner->request), runner->loop, object, JSON_COMPACT);
    }
}

static bool leads_elsewhere(struct loop *loop)
{
    loop_view_renew(loop);
    return loop->view.role != REPLICA_LEADER && loop->view.leader_len > 0;
}

/* Submits a copy of the change to the replica, or redirects the client to the leader. change_done()
 * sends the result later. */
static void change_submit(h2o_req_t *req, struct loop *loop, enum replica_operation_type type,
                          struct replica_change *change)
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
                      RESPOND_OUTCOME_NONE);
    } else {
        struct runner *runner = request_runner_new(request, sizeof(*runner), change_done);
        runner->call.redirects = !change->forward;
        kv_operate(&runner->call, operation);
        runner_run(runner);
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
    respond_error(req, loop, 413, "body_too_large", message, RESPOND_OUTCOME_NONE);
    return false;
}

/* Parses a body in the format of POST /join. If it is invalid, sends an error response and returns
 * false. */
static bool join_read(h2o_req_t *req, struct loop *loop, struct replica_join *ret_join)
{
    struct body_error error;

    if (!body_fits(req, loop)) {
        return false;
    }
    if (body_join_parse(req->entity.base, req->entity.len, ret_join, &error)) {
        return true;
    }
    respond_error(req, loop, error.status, error.code, error.message, RESPOND_OUTCOME_NONE);
    return false;
}

static void join_take(h2o_req_t *req, struct loop *loop, bool observer)
{
    struct replica_change change = {0};

    if (join_read(req, loop, &change.join) && caller_may_join(req, loop, change.join.name)) {
        change.join.observer = observer;
        change_submit(req, loop, REPLICA_JOIN, &change);
    }
}

void members_join_endpoint(const struct write_request *write)
{
    join_take(write->req, write->loop, false);
}

void members_observers_endpoint(const struct write_request *write)
{
    join_take(write->req, write->loop, true);
}

void members_leave_endpoint(const struct write_request *write)
{
    struct replica_change change = {.is_own = true};

    if (join_read(write->req, write->loop, &change.join) &&
        caller_may_join(write->req, write->loop, change.join.name)) {
        memcpy(change.name, change.join.name, sizeof(change.name));
        change_submit(write->req, write->loop, REPLICA_REMOVE, &change);
    }
}

void members_transfer_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct replica_change change = {0};
    struct body_error error;

    if (!body_fits(req, write->loop)) {
        return;
    }
    if (body_transfer_parse(req->entity.base, req->entity.len, change.name, &error)) {
        change_submit(req, write->loop, REPLICA_TRANSFER, &change);
    } else {
        respond_error(req, write->loop, error.status, error.code, error.message,
                      RESPOND_OUTCOME_NONE);
    }
}

/* Submits a change of this type for the member that the path names: /members/NAME or
 * /members/NAME/ACTION. */
static void member_change(const struct write_request *write, enum replica_operation_type type)
{
    struct replica_change change = {.force = write->query.force};
    const char *name = write->rest.base, *slash = memchr(name, '/', write->rest.len);
    const size_t name_len = slash != NULL ? (size_t)(slash - name) : write->rest.len;
    long n = -1;

    /* Percent-decoding never makes the name longer, so it is enough that the encoded name fits. */
    if (name_len < sizeof(change.name)) {
        n = uri_decode(name, name_len, change.name);
    }
    if (n < 1 || memchr(change.name, '\0', (size_t)n) != NULL) {
        respond_error(write->req, write->loop, 400, "invalid_name",
                      "the id of a node is 1 to 64 letters, digits, dots, dashes and underscores",
                      RESPOND_OUTCOME_NONE);
    } else if (type != REPLICA_REPLACE || join_read(write->req, write->loop, &change.join)) {
        change_submit(write->req, write->loop, type, &change);
    }
}

void member_remove_endpoint(const struct write_request *write)
{
    member_change(write, REPLICA_REMOVE);
}

void member_replace_endpoint(const struct write_request *write)
{
    member_change(write, REPLICA_REPLACE);
}

void member_promote_endpoint(const struct write_request *write)
{
    member_change(write, REPLICA_PROMOTE);
}

void member_demote_endpoint(const struct write_request *write)
{
    member_change(write, REPLICA_DEMOTE);
}

/* ---- Listing the members ---- */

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

/* Adds the member's replication lag and time of last contact to `object`, and returns `object`.
 * Only the leader knows them, so other nodes add nothing. */
static json_t *progress_json(const struct replica_member *member,
                             const struct replica_status *status, json_t *object)
{
    if (object == NULL || status->role != REPLICA_LEADER) {
        return object;
    }
    json_object_set_new(object, "matchIndex", json_integer((json_int_t)member->match_index));
    json_object_set_new(
        object, "lag",
        json_integer((json_int_t)replica_member_lag(member, status->last_log_index)));
    if (member->last_contact_ms != UINT64_MAX) {
        json_object_set_new(object, "lastContactMs",
                            json_integer((json_int_t)member->last_contact_ms));
    } else {
        json_object_set_new(object, "lastContactMs", json_null());
    }
    if (member->last_return_ms != UINT64_MAX && !member->answers) {
        json_object_set_new(object, "lastReturnMs",
                            json_integer((json_int_t)member->last_return_ms));
    }
    return object;
}

static json_t *member_json(const struct replica_member *member, const struct replica_status *status)
{
    json_t *object = progress_json(
        member, status,
        json_pack("{s:s, s:o, s:s, s:s, s:s, s:s, s:b, s:b}", "id", member->name, "raftId",
                  json_sprintf("%016" PRIx64, member->raft_id), "httpAddr", member->http_address,
                  "raftAddr", member->raft_address, "role", role_of(member), "version",
                  member->version, "leader", member->raft_id == status->leader_id, "tooFarBehind",
                  member->too_far_behind));
    json_object_set_new(object, "leaderPriority", json_integer(member->priority));
    return object;
}

json_t *members_json(const struct replica_status *status)
{
    json_t *members = json_array();

    for (size_t i = 0; i < status->n_members; i++) {
        json_array_append_new(members, member_json(&status->members[i], status));
    }
    return json_pack("{s:o}", "members", members);
}

void members_report(struct report *report)
{
    struct loop *loop = report->loop;
    struct replica_status status;

    if (loop_lacks_state(loop)) {
        report_error(report, 503, "no_leader", "this node belongs to no cluster yet");
        return;
    }
    if (replica_is_leaving(loop->server->options.replica)) {
        report_error(report, 503, "no_leader", "this node is leaving the cluster: ask another one");
        return;
    }
    replica_status(loop->server->options.replica, &status);
    report_object(report, members_json(&status), JSON_COMPACT);
}
