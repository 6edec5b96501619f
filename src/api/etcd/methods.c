/* The table of all etcd methods, for both gRPC and JSON, and their adapters. A *_begin() function
 * starts a call of the core, and *_result() returns the struct of its response. An *_answer()
 * function responds at once.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core. A row is a key with
 * its value and metadata.
 */
#include "api/etcd/methods.h"

#include "api/etcd/auth.h"
#include "api/etcd/range_stream.h"
#include "api/etcd/rpc.h"
#include "api/etcd/watch.h"
#include "front/loop/defragment.h"

#define CODE_NOT_FOUND 5

/* ---- Keys ---- */

/* Only the memory budget limits the size of a response, here and in a transaction. The server must
 * not stop before the request's `limit` of keys, because clients would take that for the end of the
 * range. */
static void range_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    const struct kv_range *request = &asked->request.range;

    call->freshness.level = request->serializable ? KV_STALE : KV_CONFIRMED;
    kv_range(call, request,
             &(struct kv_list){.encode = asked->encode,
                               .bytes_max = SIZE_MAX,
                               .counts = true,
                               .relists = request->range_end.n > 0,
                               .takes_row = true});
}

/* Returns the fields of a Range response. Rows that were encoded during the read are not included:
 * they are in call->page.blob. */
static const void *range_result(struct kv_call *call, union etcd_response *buffer)
{
    buffer->result = (struct kv_result){
        .kvs = call->page.rows, .more = call->page.more, .count = call->page.count};
    return buffer;
}

static const struct kv_branch_options txn_options = {.txn.bytes_max = SIZE_MAX,
                                                     .refuses_duplicates = true};

static void txn_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    kv_branch(call, &asked->request.txn, &txn_options);
}

static const void *txn_result(struct kv_call *call, union etcd_response *)
{
    return &call->result;
}

/* Starts a Put or DeleteRange, as a transaction with one operation. */
static void op_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    struct kv_op *op = arena_take(&call->arena, sizeof(*op));

    if (op == NULL) {
        call->resume = kv_fail_memory;
        return;
    }
    op->type = (enum kv_op_type)asked->verb;
    if (op->type == KV_PUT) {
        op->put = asked->request.put;
    } else {
        op->delete_range = asked->request.delete_range;
    }
    kv_branch(call, &(struct kv_branch){.success = {.ops = op, .n = 1}}, &txn_options);
}

static const void *op_result(struct kv_call *call, union etcd_response *)
{
    return &call->result.answers[0];
}

static void compact_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    etcd_call_compact(call, asked->request.numbers.revision);
}

/* ---- Leases ---- */

static void grant_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    etcd_call_lease_grant(call, asked->request.numbers.ttl, asked->request.numbers.id);
}

static void revoke_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    kv_lease_revoke(call, (uint64_t)asked->request.numbers.id);
}

static void renew_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    runner_of(call)->request->renews = true;
    kv_lease_renew(call, (uint64_t)asked->request.numbers.id);
}

static const void *lease_result(struct kv_call *call, union etcd_response *buffer)
{
    buffer->lease = etcd_lease_of(call, false);
    return buffer;
}

static void look_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    kv_lease_look(call, (uint64_t)asked->request.numbers.id,
                  asked->request.numbers.flag ? SIZE_MAX : 0, false);
}

static const void *look_result(struct kv_call *call, union etcd_response *buffer)
{
    buffer->lease = etcd_lease_of(call, true);
    return buffer;
}

static void leases_begin(struct kv_call *call, const struct etcd_asked *)
{
    kv_lease_list(call, true);
}

static const void *leases_result(struct kv_call *call, union etcd_response *)
{
    return call;
}

/* ---- Elections, users and roles ---- */

static void election_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    struct election *election =
        arena_copy(&call->arena, &asked->request.election, sizeof(*election));

    call->resume = kv_fail_memory;
    if (election != NULL) {
        etcd_call_election(call, (enum election_verb)asked->verb, election);
    }
}

static void auth_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    struct etcd_auth *auth = arena_copy(&call->arena, &asked->request.auth, sizeof(*auth));

    call->resume = kv_fail_memory;
    if (auth != NULL) {
        auth->verb = (enum etcd_auth_verb)asked->verb;
        etcd_call_auth(call, auth);
    }
}

/* ---- Cluster membership, status, alarms and health ---- */

static void members_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    cluster_list(call, asked->request.numbers.flag);
}

static void change_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    cluster_change(call, (enum replica_operation_type)asked->verb, asked->request.numbers.id);
}

static const void *members_result(struct kv_call *call, union etcd_response *buffer)
{
    cluster_members(call, &buffer->members);
    return buffer;
}

static void state_tell(struct loop *loop, const struct etcd_message *type,
                       struct etcd_answer *answer)
{
    cluster_state(loop, &answer->state);
    answer->has_header = true;
    answer->type = type;
}

static void status_answer(struct loop *loop, const union etcd_request *, struct etcd_answer *answer)
{
    state_tell(loop, &etcd_status_response, answer);
}

/* Serves Alarm. Reports etcd's alarm NOSPACE while this node refuses writes for lack of disk space.
 * The alarm ends by itself when there is space again. */
static void alarm_answer(struct loop *loop, const union etcd_request *request,
                         struct etcd_answer *answer)
{
    state_tell(loop, &etcd_alarm_response, answer);
    if (request->numbers.action == ETCD_ALARM_ACTIVATE) {
        answer->code = GRPC_UNIMPLEMENTED;
        answer->refusal = "alarms cannot be raised by a client";
    } else if (answer->state.alarm == 0) {
        answer->type = NULL;
        answer->is_empty_in_json = true;
    }
}

static void hash_answer(struct loop *loop, const union etcd_request *, struct etcd_answer *answer)
{
    state_tell(loop, &etcd_hash_response, answer);
    answer->state.compacted = 0;
}

static void hash_kv_answer(struct loop *loop, const union etcd_request *request,
                           struct etcd_answer *answer)
{
    if (request->numbers.action == ETCD_ALARM_ACTIVATE) {
        alarm_answer(loop, request, answer);
        return;
    }
    state_tell(loop, &etcd_hash_response, answer);
    answer->state.hash_revision = answer->state.header.revision;
    answer->refusal = cluster_hash_refusal(&answer->state, request->numbers.revision);
    answer->code = answer->refusal != NULL ? GRPC_OUT_OF_RANGE : GRPC_OK;
}

static enum kv_step defragment_ended(struct kv_call *call)
{
    switch (call->status) {
    case 0:
        return KV_STEP_DONE;
    case TIERS_BUSY:
        return etcd_call_fail(call, ETCD_FILES_HELD);
    case TIERS_NO_SPACE:
        return etcd_call_fail(call, ETCD_NO_SPACE);
    default:
        return kv_fail_with(call, KV_TIERS, call->status);
    }
}

static void defragment_call_begin(struct kv_call *call, const struct etcd_asked *)
{
    defragment_begin(call, defragment_ended);
}

/* Serves gRPC's health check. Like etcd, it reports only on the whole server, not on a named
 * service. */
static void health_answer(struct loop *loop, const union etcd_request *request,
                          struct etcd_answer *answer)
{
    if (request->service.n > 0) {
        answer->code = CODE_NOT_FOUND;
        answer->refusal = "unknown service";
        return;
    }
    answer->type = &etcd_health_response;
    answer->state.health = cluster_health(loop);
}

/* ---- The table of all methods, with their paths and handlers ---- */

/* clang-format off */
#define SERVER   "/etcdserverpb."
#define ELECTION "/v3electionpb.Election/"
#define ABSENT   "TierKV does not have this call of etcd"

#define RPC(path_, ...) .rpc = {.path = path_, __VA_ARGS__}, .path_length = sizeof(path_) - 1
#define RPC_CALL(path, ...) RPC(path, .unary = true, .own_bytes = sizeof(struct rpc), \
                                .message = rpc_call_message, .closed = rpc_call_closed, __VA_ARGS__)
#define RPC_ANSWER(path) RPC(path, .unary = true, .message = rpc_answer_message)
#define CALL(route_, request_, begin_, result_, response_) \
    .route = route_, .request = request_, .begin = begin_, .result = result_, .response = response_

#define REVOKE(route) CALL(route, &etcd_id_request, revoke_begin, NULL, NULL)
#define LOOK(route)   CALL(route, &etcd_time_to_live_request, look_begin, look_result, &etcd_lease_response)
#define LEASES(route) CALL(route, NULL, leases_begin, leases_result, &etcd_leases_response)
#define ELECT(route, verb_) .verb = verb_, \
    CALL(route, &etcd_election_requests[verb_], election_begin, NULL, &etcd_election_responses[verb_])
#define AUTH(verb_, method, route, rights) {RPC_CALL(SERVER "Auth/" method), .verb = verb_, \
    CALL("auth/" route, &etcd_auth_requests[verb_], auth_begin, NULL, &etcd_auth_responses[verb_])},

const struct etcd_method etcd_methods[] = {
    {RPC_CALL(SERVER "KV/Range"),
     CALL("kv/range", &etcd_range_request, range_begin, range_result, &etcd_op_responses[KV_RANGE])},
    {RPC_CALL(SERVER "KV/Put"), .verb = KV_PUT,
     CALL("kv/put", &etcd_put_request, op_begin, op_result, &etcd_op_responses[KV_PUT])},
    {RPC_CALL(SERVER "KV/Txn"),
     CALL("kv/txn", &etcd_txn_request, txn_begin, txn_result, &etcd_op_responses[KV_BRANCH])},
    {RPC_CALL(SERVER "KV/DeleteRange"), .verb = KV_DELETE,
     CALL("kv/deleterange", &etcd_delete_request, op_begin, op_result, &etcd_op_responses[KV_DELETE])},
    {RPC_CALL(SERVER "KV/Compact"), CALL("kv/compaction", &etcd_compact_request, compact_begin, NULL, NULL)},
    {RPC(SERVER "KV/RangeStream", .unary = true, .own_bytes = sizeof(struct range_stream),
         .message = rpc_call_message, .sent = range_stream_sent, .closed = rpc_call_closed),
     .request = &etcd_range_request, .begin = range_stream_begin, .rpc_respond = range_stream_respond},
    {RPC(RPC_WATCH_PATH), .rpc_stream = &rpc_watch, .route = "watch", .json_stream = etcd_watch},

    {RPC(RPC_KEEP_ALIVE_PATH), .rpc_stream = &rpc_keep_alive, .json_repeats = true,
     CALL("lease/keepalive", &etcd_id_request, renew_begin, lease_result, &etcd_lease_response)},
    {RPC_CALL(SERVER "Lease/LeaseGrant"),
     CALL("lease/grant", &etcd_grant_request, grant_begin, lease_result, &etcd_lease_response)},
    {RPC_CALL(SERVER "Lease/LeaseRevoke"), REVOKE("lease/revoke")},
    {RPC_CALL(SERVER "Lease/LeaseTimeToLive"), LOOK("lease/timetolive")},
    {RPC_CALL(SERVER "Lease/LeaseLeases"), LEASES("lease/leases")},
    {REVOKE("kv/lease/revoke")},
    {LOOK("kv/lease/timetolive")},
    {LEASES("kv/lease/leases")},

    {RPC_CALL("/v3lockpb.Lock/Lock"), ELECT("lock/lock", ELECTION_LOCK)},
    {RPC_CALL("/v3lockpb.Lock/Unlock"), ELECT("lock/unlock", ELECTION_UNLOCK)},
    {RPC_CALL(ELECTION "Campaign"), ELECT("election/campaign", ELECTION_CAMPAIGN)},
    {RPC_CALL(ELECTION "Proclaim"), ELECT("election/proclaim", ELECTION_PROCLAIM)},
    {RPC_CALL(ELECTION "Resign"), ELECT("election/resign", ELECTION_RESIGN)},
    {RPC_CALL(ELECTION "Leader"), ELECT("election/leader", ELECTION_LEADER)},
    {RPC_CALL(ELECTION "Observe", .sent = rpc_call_sent), ELECT(NULL, ELECTION_OBSERVE)},

    {RPC_CALL(SERVER "Cluster/MemberList"),
     CALL("cluster/member/list", &etcd_members_request, members_begin, members_result, &etcd_members_response)},
    {RPC_CALL(SERVER "Cluster/MemberRemove"), .verb = REPLICA_REMOVE,
     CALL("cluster/member/remove", &etcd_id_request, change_begin, members_result, &etcd_members_response)},
    {RPC_CALL(SERVER "Cluster/MemberPromote"), .verb = REPLICA_PROMOTE,
     CALL("cluster/member/promote", &etcd_id_request, change_begin, members_result, &etcd_members_response)},
    {RPC_ANSWER(SERVER "Cluster/MemberAdd"),
     .refusal = "members are not added here: start the new node with --join and the address of another"},
    {RPC_ANSWER(SERVER "Cluster/MemberUpdate"),
     .refusal = "members are not updated here: start the node with its new addresses"},

    {RPC_ANSWER(SERVER "Maintenance/Status"), .route = "maintenance/status", .answer = status_answer},
    {RPC_ANSWER(SERVER "Maintenance/Alarm"), .route = "maintenance/alarm", .answer = alarm_answer,
     .request = &etcd_alarm_request},
    {RPC_ANSWER(SERVER "Maintenance/Hash"), .route = "maintenance/hash", .answer = hash_answer},
    {RPC_ANSWER(SERVER "Maintenance/HashKV"), .route = "maintenance/hashkv", .answer = hash_kv_answer,
     .request = &etcd_hash_request},
    {RPC_CALL(SERVER "Maintenance/Defragment"), .json_lacks_header = true,
     CALL("maintenance/defragment", NULL, defragment_call_begin, NULL, NULL)},
    {RPC_CALL(SERVER "Maintenance/MoveLeader"), .verb = REPLICA_TRANSFER,
     CALL("maintenance/transfer-leadership", &etcd_move_request, change_begin, NULL, NULL)},
    {RPC_ANSWER(SERVER "Maintenance/Snapshot"),
     .refusal = "there are no snapshots in etcd's format: use tierkv backup, or GET /backup"},
    {RPC_ANSWER(SERVER "Maintenance/Downgrade"), .refusal = "there are no downgrades"},
    {RPC_ANSWER("/grpc.health.v1.Health/Check"), .answer = health_answer, .request = &etcd_health_request},
    {RPC(RPC_HEALTH_PATH), .rpc_stream = &rpc_health},

    ETCD_AUTH_CALLS(AUTH)

    /* All other JSON paths below these prefixes are refused as unimplemented. */
    {.route = "auth/*", .refusal = ABSENT},
    {.route = "cluster/*", .refusal = ABSENT},
    {.route = "maintenance/*", .refusal = ABSENT},
    {.route = "election/*", .refusal = ABSENT},
};
/* clang-format on */
const size_t etcd_methods_n = sizeof(etcd_methods) / sizeof(etcd_methods[0]);
