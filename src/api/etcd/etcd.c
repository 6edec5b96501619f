/* See etcd.h. Runs on the loop's thread. */
#include "api/etcd/etcd.h"

#include "api/etcd/call.h"
#include "api/etcd/cluster.h"
#include "api/etcd/json_auth.h"
#include "api/etcd/json_cluster.h"
#include "api/etcd/json_election.h"
#include "api/etcd/json_read.h"
#include "api/etcd/rights.h"
#include "api/etcd/run.h"
#include "api/etcd/sockets.h"
#include "api/etcd/watch.h"
#include "http/respond.h"

#include <string.h>

/* ---- Keys ---- */

static void *request_take_room(struct json_reader *reader, size_t size)
{
    void *request = arena_take_zeros(reader->arena, 1, size);

    if (request == NULL) {
        json_fault(reader, "out of memory");
    }
    return request;
}

static void range_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    struct kv_range *request = request_take_room(reader, sizeof(*request));

    if (request != NULL) {
        json_read_range(reader, body, request);
        etcd_call_range(call, request, json_write_listed);
    }
}

static void txn_begin_json(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    struct kv_branch *request = request_take_room(reader, sizeof(*request));

    if (request != NULL) {
        json_read_txn(reader, body, request);
        etcd_call_txn(call, request);
    }
}

/* A put or a delete is a transaction with one operation. */
static struct kv_op *one_op(struct kv_call *call, struct json_reader *reader)
{
    struct kv_branch *request = request_take_room(reader, sizeof(*request));
    struct kv_op *op = request_take_room(reader, sizeof(*op));

    if (request == NULL || op == NULL) {
        return NULL;
    }
    request->success = (struct kv_ops){.ops = op, .n = 1};
    etcd_call_txn(call, request);
    return op;
}

static void put_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    struct kv_op *op = one_op(call, reader);

    if (op != NULL) {
        op->type = KV_PUT;
        json_read_put(reader, body, &op->put);
    }
}

static void delete_range_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    struct kv_op *op = one_op(call, reader);

    if (op != NULL) {
        op->type = KV_DELETE;
        json_read_delete_range(reader, body, &op->delete_range);
    }
}

static void compaction_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    etcd_call_compact(call, json_read_number(reader, body, "revision"));
}

static void op_write(struct text *text, const struct kv_call *call)
{
    json_write_op(text, &call->result.answers[0]);
}

static void range_write(struct text *text, const struct kv_call *call)
{
    text_add_string(text, call->page.n > 0 ? "]" : "");
    json_write_range_end(text,
                         &(struct kv_result){.more = call->page.more, .count = call->page.count});
}

static void txn_write(struct text *text, const struct kv_call *call)
{
    json_write_txn(text, call->result.succeeded, call->result.answers, call->result.n_answers);
}

/* ---- Leases ---- */

static void grant_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    etcd_call_lease_grant(call, json_read_number(reader, body, "TTL"),
                          json_read_number(reader, body, "ID"));
}

static void revoke_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    kv_lease_revoke(call, (uint64_t)json_read_number(reader, body, "ID"));
}

static void keep_alive_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    kv_lease_renew(call, (uint64_t)json_read_number(reader, body, "ID"));
}

static void time_to_live_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    etcd_call_lease_time_to_live(call, json_read_number(reader, body, "ID"),
                                 json_read_flag(reader, body, "keys"));
}

static void leases_begin(struct kv_call *call, struct json_reader *reader, const json_t *body)
{
    (void)reader;
    (void)body;
    kv_lease_list(call, true);
}

static void answer_write(struct text *text, const struct etcd_lease_answer *lease)
{
    json_write_signed(text, "ID", (int64_t)lease->id);
    json_write_signed(text, "TTL", lease->ttl);
    json_write_signed(text, "grantedTTL", lease->granted_ttl);
    json_write_list(text, "keys", lease->keys, lease->n_keys);
}

static void lease_write(struct text *text, const struct kv_call *call)
{
    const struct etcd_lease_answer lease = etcd_lease_of(call, false);

    answer_write(text, &lease);
}

static void time_to_live_write(struct text *text, const struct kv_call *call)
{
    const struct etcd_lease_answer lease = etcd_lease_of(call, true);

    answer_write(text, &lease);
}

static void leases_write(struct text *text, const struct kv_call *call)
{
    for (size_t i = 0; i < call->n_leases; i++) {
        text_add_string(text, i == 0 ? ",\"leases\":[" : ",");
        json_write_object(text, "ID", (int64_t)call->leases[i].id);
    }
    text_add_string(text, call->n_leases > 0 ? "]" : "");
}

/* ---- Routes ---- */

static const struct run_type range_type = {range_begin, range_write, false};
static const struct run_type put_type = {put_begin, op_write, false};
static const struct run_type delete_range_type = {delete_range_begin, op_write, false};
static const struct run_type txn_type = {txn_begin_json, txn_write, false};
static const struct run_type compaction_type = {compaction_begin, NULL, false};
static const struct run_type grant_type = {grant_begin, lease_write, false};
static const struct run_type revoke_type = {revoke_begin, NULL, false};
static const struct run_type keep_alive_type = {keep_alive_begin, lease_write, true};
static const struct run_type time_to_live_type = {time_to_live_begin, time_to_live_write, false};
static const struct run_type leases_type = {leases_begin, leases_write, false};

static const struct route {
    const char *path;            /* Behind /v3/ */
    const struct run_type *type; /* NULL: see `answer` */
    void (*answer)(h2o_req_t *req, struct loop *loop);
} routes[] = {
    {"kv/range", &range_type, NULL},
    {"kv/put", &put_type, NULL},
    {"kv/deleterange", &delete_range_type, NULL},
    {"kv/txn", &txn_type, NULL},
    {"kv/compaction", &compaction_type, NULL},
    {"lease/grant", &grant_type, NULL},
    {"lease/revoke", &revoke_type, NULL},
    {"kv/lease/revoke", &revoke_type, NULL},
    {"lease/keepalive", &keep_alive_type, NULL},
    {"lease/timetolive", &time_to_live_type, NULL},
    {"kv/lease/timetolive", &time_to_live_type, NULL},
    {"lease/leases", &leases_type, NULL},
    {"kv/lease/leases", &leases_type, NULL},
    {"watch", NULL, etcd_watch},
    {"cluster/member/list", &json_member_list, NULL},
    {"cluster/member/remove", &json_member_remove, NULL},
    {"cluster/member/promote", &json_member_promote, NULL},
    {"maintenance/status", NULL, json_status},
    {"maintenance/alarm", NULL, json_alarm},
    {"maintenance/hash", NULL, json_hash},
    {"maintenance/hashkv", NULL, json_hash_kv},
    {"maintenance/defragment", NULL, json_nothing},
    {"maintenance/transfer-leadership", &json_move_leader, NULL},
    {"lock/lock", &json_lock, NULL},
    {"lock/unlock", &json_unlock, NULL},
    {"election/campaign", &json_campaign, NULL},
    {"election/proclaim", &json_proclaim, NULL},
    {"election/resign", &json_resign, NULL},
    {"election/leader", &json_leader, NULL},
#define X(verb, method, path, rights) {"auth/" path, &json_auth_types[verb], NULL},
    AUTH_CALLS(X)
#undef X
    /* All others of these groups. */
    {"auth/*", NULL, json_unimplemented},
    {"cluster/*", NULL, json_unimplemented},
    {"maintenance/*", NULL, json_unimplemented},
    {"election/*", NULL, json_unimplemented},
};

static bool route_fits(const struct route *route, const char *path, size_t length)
{
    size_t n = strlen(route->path);

    return route->path[n - 1] == '*' ? length >= n && memcmp(path, route->path, n - 1) == 0
                                     : h2o_memis(path, length, route->path, n);
}

const char *etcd_route_path(size_t number)
{
    return number < sizeof(routes) / sizeof(routes[0]) ? routes[number].path : NULL;
}

bool etcd_has_path(const char *path, size_t length)
{
    return etcd_prefix_length(path, length) > 0 ||
           h2o_memis(path, length, H2O_STRLIT("/version")) ||
           h2o_memis(path, length, H2O_STRLIT("/health"));
}

static void answer_plain(h2o_req_t *req, struct loop *loop, int status, const char *type,
                         const char *text)
{
    respond_begin(req, loop, status);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL, type, strlen(type));
    respond_body(req, text, strlen(text),
                 h2o_memis(req->method.base, req->method.len, H2O_STRLIT("HEAD")));
}

static void answer_text(h2o_req_t *req, struct loop *loop, int status, const char *text)
{
    answer_plain(req, loop, status, "text/plain; charset=utf-8", text);
}

void etcd_unknown(h2o_req_t *req, struct loop *loop)
{
    answer_text(req, loop, 404, "Not Found\n");
}

static void health_answer(h2o_req_t *req, struct loop *loop)
{
    loop_view_renew(loop);
    if (loop->view.leader_len > 0) {
        answer_text(req, loop, 200, "{\"health\":\"true\"}");
    } else {
        answer_text(req, loop, 503, "{\"health\":\"false\"}");
    }
}

void etcd_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    size_t prefix = etcd_prefix_length(path, length);
    bool is_get = h2o_memis(req->method.base, req->method.len, H2O_STRLIT("GET")) ||
                  h2o_memis(req->method.base, req->method.len, H2O_STRLIT("HEAD"));

    if (prefix == 0) {
        if (!is_get) {
            answer_text(req, loop, 405, "Method Not Allowed\n");
        } else if (h2o_memis(path, length, H2O_STRLIT("/health"))) {
            health_answer(req, loop);
        } else {
            answer_plain(req, loop, 200, "application/json",
                         "{\"etcdserver\":\"" ETCD_VERSION
                         "\",\"etcdcluster\":\"" ETCD_CLUSTER_VERSION "\"}");
        }
        return;
    }
    if (etcd_socket_accept(req, loop, path + prefix, length - prefix)) {
        return;
    }
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        if (!route_fits(&routes[i], path + prefix, length - prefix)) {
            continue;
        }
        if (!h2o_memis(req->method.base, req->method.len, H2O_STRLIT("POST"))) {
            answer_text(req, loop, 405, "Method Not Allowed\n");
        } else if (routes[i].type != NULL) {
            run_request(req, loop, routes[i].type);
        } else {
            routes[i].answer(req, loop);
        }
        return;
    }
    etcd_unknown(req, loop);
}

/* ---- Errors of the server itself ---- */

bool etcd_answer_error(h2o_req_t *req, struct loop *loop, int status, const char *code,
                       const char *message)
{
    static const struct {
        const char *code;
        enum etcd_error error;
    } known[] = {
        {"busy", ETCD_BUSY},
        {"out_of_memory", ETCD_BUSY},
        {"timeout", ETCD_TIMEOUT},
        {"no_leader", ETCD_NO_LEADER},
        {"not_leader", ETCD_NO_LEADER},
        {"shutting_down", ETCD_STOPPED},
        {"stopped", ETCD_STOPPED},
        {"no_space", ETCD_NO_SPACE},
        {"too_large", ETCD_TOO_LARGE},
        {"too_many_watches", ETCD_BUSY},
        {"forbidden", ETCD_DENIED},
        {"too_many_logins", ETCD_LOGINS_SLOWED},
    };
    size_t length = req->query_at == SIZE_MAX ? req->path.len : req->query_at;
    bool stream = length > 6 && memcmp(req->path.base + length - 6, "/watch", 6) == 0;

    if (!etcd_has_path(req->path.base, length)) {
        return false;
    }
    if (strcmp(code, "unauthenticated") == 0) {
        run_answer_refusal(
            req, loop, etcd_call_error_of_verdict(loop, caller_of(req), VERDICT_UNKNOWN), stream);
        return true;
    }
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcmp(code, known[i].code) == 0) {
            run_answer_refusal(req, loop, known[i].error, stream);
            return true;
        }
    }
    run_answer_error(req, loop, status < 500 ? (status == 403 ? 7 : 3) : 14, message, stream);
    return true;
}
