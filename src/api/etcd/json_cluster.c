/* See json_cluster.h. */
#include "api/etcd/json_cluster.h"

#include "api/etcd/cluster.h"
#include "api/etcd/json_read.h"
#include "http/respond.h"

#include <stdlib.h>

#define CODE_UNIMPLEMENTED 12

static void fail(h2o_req_t *req, struct loop *loop, enum etcd_error error)
{
    run_answer_error(req, loop, etcd_error_code(error), etcd_error_text(error), false);
}

static void member_write(struct text *text, const struct replica_member *member)
{
    json_write_object_begin(text, "ID", member->raft_id);
    text_add_string(text, ",\"name\":\"");
    text_add_string(text, member->name);
    text_add_string(text, "\",\"peerURLs\":[\"http://");
    text_add_string(text, member->raft_address);
    text_add_string(text, "\"],\"clientURLs\":[\"http://");
    text_add_string(text,
                    member->etcd_address[0] != '\0' ? member->etcd_address : member->http_address);
    text_add_string(text, "\"]");
    json_write_flag(text, "isLearner", member->role != REPLICA_MEMBER_VOTER);
    text_add_string(text, "}");
}

static void members_write(struct text *text, const struct call *call)
{
    struct replica_status status;

    cluster_members(call, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        text_add_string(text, i == 0 ? ",\"members\":[" : ",");
        member_write(text, &status.members[i]);
    }
    text_add_string(text, status.n_members > 0 ? "]" : "");
}

static void list_begin(struct call *call, struct json_reader *reader, const json_t *body)
{
    cluster_list(call, json_read_flag(reader, body, "linearizable"));
}

static void move_leader_begin(struct call *call, struct json_reader *reader, const json_t *body)
{
    cluster_change(call, REPLICA_TRANSFER, json_read_number(reader, body, "targetID"));
}

const struct run_type json_member_list = {list_begin, members_write, false, false};
const struct run_type json_move_leader = {move_leader_begin, NULL, false, false};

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
    text_add_string(&text, "}");
    if (text.failed) {
        fail(req, loop, ETCD_BUSY);
    } else {
        respond_json(req, loop, 200, text.bytes, text.n);
    }
    free(text.bytes);
}

void json_nothing(h2o_req_t *req, struct loop *loop)
{
    respond_json(req, loop, 200, "{}", 2);
}

void json_authenticate(h2o_req_t *req, struct loop *loop)
{
    fail(req, loop, ETCD_AUTH_NOT_ENABLED);
}

void json_unimplemented(h2o_req_t *req, struct loop *loop)
{
    run_answer_error(req, loop, CODE_UNIMPLEMENTED, "TierKV does not have this call of etcd",
                     false);
}
