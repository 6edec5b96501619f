/* See json_cluster.h. */
#include "api/etcd/json_cluster.h"

#include "api/etcd/cluster.h"
#include "api/etcd/json_read.h"
#include "http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CODE_UNIMPLEMENTED 12

static void fail(h2o_req_t *req, struct loop *loop, enum etcd_error error)
{
    run_answer_error(req, loop, etcd_error_code(error), etcd_error_text(error), false);
}

static void member_write(struct text *text, const struct kv_call *call,
                         const struct replica_member *member)
{
    json_write_object_begin(text, "ID", member->raft_id);
    text_add_string(text, ",\"name\":\"");
    text_add_string(text, member->name);
    text_add_string(text, "\",\"peerURLs\":[\"");
    text_add_string(text, cluster_scheme(call, TLS_PEERS));
    text_add_string(text, member->raft_address);
    text_add_string(text, "\"],\"clientURLs\":[\"");
    text_add_string(text, cluster_scheme(call, TLS_CLIENTS));
    text_add_string(text,
                    member->etcd_address[0] != '\0' ? member->etcd_address : member->http_address);
    text_add_string(text, "\"]");
    json_write_flag(text, "isLearner", member->role != REPLICA_MEMBER_VOTER);
    text_add_string(text, "}");
}

static void members_write(struct text *text, const struct kv_call *call)
{
    struct replica_status status;

    cluster_members(call, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        text_add_string(text, i == 0 ? ",\"members\":[" : ",");
        member_write(text, call, &status.members[i]);
    }
    text_add_string(text, status.n_members > 0 ? "]" : "");
}

static void list_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    cluster_list(call, json_read_flag(reader, body, "linearizable"));
}

static void move_leader_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    cluster_change(call, REPLICA_TRANSFER, json_read_number(reader, body, "targetID"));
}

static void remove_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    cluster_change(call, REPLICA_REMOVE, json_read_number(reader, body, "ID"));
}

static void promote_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    cluster_change(call, REPLICA_PROMOTE, json_read_number(reader, body, "ID"));
}

const struct run_type json_member_remove = {remove_begin, members_write, false};
const struct run_type json_member_promote = {promote_begin, members_write, false};
const struct run_type json_member_list = {list_begin, members_write, false};
const struct run_type json_move_leader = {move_leader_begin, NULL, false};

/* Closes the object, and frees the text. */
static void object_send(h2o_req_t *req, struct loop *loop, struct text *text)
{
    text_add_string(text, "}");
    if (text->failed) {
        fail(req, loop, ETCD_BUSY);
    } else {
        respond_json(req, loop, 200, text->bytes, text->n);
    }
    free(text->bytes);
}

void json_status(h2o_req_t *req, struct loop *loop)
{
    struct cluster_state state;
    struct text text = {0};

    cluster_state(loop, &state);
    json_write_header(&text, &state.header);
    text_add_string(&text, ",\"version\":\"" ETCD_VERSION "\"");
    json_write_number(&text, "dbSize", state.db_bytes);
    json_write_number(&text, "leader", state.replica.leader_id);
    json_write_number(&text, "raftIndex", state.replica.commit_index);
    json_write_number(&text, "raftTerm", state.replica.term);
    json_write_number(&text, "raftAppliedIndex", state.replica.applied_index);
    json_write_number(&text, "dbSizeInUse", state.db_bytes_in_use);
    json_write_flag(&text, "isLearner", cluster_is_learner(&state));
    if (state.replica.leader_id == 0) {
        text_add_string(&text, ",\"errors\":[\"etcdserver: no leader\"]");
    }
    object_send(req, loop, &text);
}

static bool is_activation(const json_t *body)
{
    const json_t *action = json_member(body, "action");

    return json_is_string(action) ? strcmp(json_string_value(action), "ACTIVATE") == 0
                                  : json_integer_value(action) == 1;
}

/* The members of the requests below. False: the request is answered. */
static bool body_read(h2o_req_t *req, struct loop *loop, int64_t *ret_revision)
{
    struct arena arena = {0};
    struct json_reader reader = {.arena = &arena};
    size_t used;
    json_t *body = json_read_body(&reader, req->entity.base, req->entity.len, &used);
    const bool activates = body != NULL && is_activation(body);

    *ret_revision = body != NULL ? json_read_number(&reader, body, "revision") : 0;
    json_decref(body);
    arena_clear(&arena);
    if (reader.code != 0) {
        run_answer_error(req, loop, reader.code, reader.fault, false);
    } else if (activates) {
        run_answer_error(req, loop, CODE_UNIMPLEMENTED, CLUSTER_ALARM_REFUSAL, false);
    }
    return reader.code == 0 && !activates;
}

void json_alarm(h2o_req_t *req, struct loop *loop)
{
    struct cluster_state state;
    struct text text = {0};
    int64_t unused;

    if (!body_read(req, loop, &unused)) {
        return;
    }
    cluster_state(loop, &state);
    if (!state.replica.no_space) {
        json_nothing(req, loop);
        return;
    }
    json_write_header(&text, &state.header);
    text_add_string(&text, ",\"alarms\":[");
    json_write_object_begin(&text, "memberID", state.header.member_id);
    text_add_string(&text, ",\"alarm\":\"NOSPACE\"}]");
    object_send(req, loop, &text);
}

static void hash_answer(h2o_req_t *req, struct loop *loop, int64_t revision, int64_t compacted)
{
    struct cluster_state state;
    struct text text = {0};
    char member[64];

    cluster_state(loop, &state);
    const char *refusal = cluster_hash_refusal(&state, revision);
    if (refusal != NULL) {
        run_answer_error(req, loop, etcd_error_code(ETCD_COMPACTED), refusal, false);
        return;
    }
    json_write_header(&text, &state.header);
    snprintf(member, sizeof(member), ",\"hash\":%" PRIu32, state.hash);
    text_add_string(&text, member);
    snprintf(member, sizeof(member), ",\"compact_revision\":\"%" PRId64 "\"", compacted);
    text_add_string(&text, compacted != 0 ? member : "");
    object_send(req, loop, &text);
}

void json_hash(h2o_req_t *req, struct loop *loop)
{
    hash_answer(req, loop, 0, 0);
}

void json_hash_kv(h2o_req_t *req, struct loop *loop)
{
    int64_t revision;

    if (body_read(req, loop, &revision)) {
        hash_answer(req, loop, revision, cluster_compacted());
    }
}

void json_nothing(h2o_req_t *req, struct loop *loop)
{
    respond_json(req, loop, 200, "{}", 2);
}

void json_unimplemented(h2o_req_t *req, struct loop *loop)
{
    run_answer_error(req, loop, CODE_UNIMPLEMENTED, "TierKV does not have this call of etcd",
                     false);
}
