/* Each path and each method of etcd's API needs its rights: by JSON, WebSocket and gRPC. One node. */
#include "api/etcd/methods.h"
#include "api/etcd/rights.h"
#include "lib/cluster.h"
#include "lib/etcd_ask.h"
#include "lib/port.h"
#include "lib/rights.h"
#include "lib/test.h"
#include "lib/websocket.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    NO_IDENTITY = 3,
    NOT_FOUND = 5,
    DENIED = 7,
    PRECONDITION = 9,
    OUT_OF_RANGE = 11,
    UNIMPLEMENTED = 12,
    INVALID_TOKEN = 16
};

static struct cluster *cluster;
static char address[32];
static struct rights rights;

static void root_ask(const char *path, const char *body)
{
    assert_int_equal(etcd_ask(address, rights.root, path, body).code, 0);
}

/* The lease 1 has the key "leased", the lease 2 has none, and the lease 3 that of the leader of "e". */
static void keys_put(struct rights *unused, struct rights_probe *probe)
{
    (void)unused;
    (void)probe;
    etcd_ask(address, rights.root, "/v3/lease/grant", "{'TTL': 9999, 'ID': 1}");
    root_ask("/v3/kv/txn", "{'success': [{'request_put': {'key': <k>, 'value': <secret>}},"
                           "{'request_put': {'key': <leased>, 'lease': 1}},"
                           "{'request_put': {'key': <e/3>, 'value': <secret>, 'lease': 3}}]}");
}

static void lock_free(struct rights *unused)
{
    (void)unused;
    root_ask("/v3/kv/deleterange", "{'key': <l/2>}");
}

static void enable(struct rights *unused)
{
    (void)unused;
    rights_do(&rights, "PUT", "/auth", "{'enabled':true}");
}

/* ---- The probes ---- */

struct probed {
    const char *method; /* Of gRPC; NULL: there is none */
    const char *path;   /* Behind /v3/; NULL: there is none */
    const char *body;
    struct rights_need needs[2];
    long code; /* With enough */
    void (*prepare)(struct rights *rights, struct rights_probe *probe);
    void (*undo)(struct rights *rights);
};

/* clang-format off */
#define KEY(rights_, name)    {.rights = (rights_), .key = (name)}
#define PREFIX(rights_, name) {.rights = (rights_), .prefix = (name)}
#define ANY(rights_)          {{.rights = (rights_)}}
#define PUBLIC                ANY(0)
#define ADMIN                 ANY(GRANTS_RIGHT_ADMIN)
#define LEASES                (GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK)
#define ELECTION              "/v3electionpb.Election/"
#define BOTH                  {KEY(GRANTS_RIGHT_WRITE, "k"), KEY(GRANTS_RIGHT_READ, "k")}
#define PUT_K                 "{'request_put#2': {'key#1': <k>}}"
#define TXN(body, ...)        {RPC "KV/Txn", "kv/txn", body, __VA_ARGS__}

static const struct probed calls[] = {
    {RPC "KV/Range", "kv/range", "{'key#1': <k>}", .needs = {KEY(GRANTS_RIGHT_READ, "k")}},
    {RPC "KV/Range", "kv/range", "{'key#1': <absent>, 'serializable#7': true}", .needs = {KEY(GRANTS_RIGHT_READ, "absent")}},
    {RPC "KV/Range", "kv/range", "{'key#1': <p/>, 'range_end#2': <p0>, 'count_only#9': true}", .needs = {PREFIX(GRANTS_RIGHT_READ, "p/")}},
    {RPC "KV/RangeStream", NULL, "{'key#1': <p/>, 'range_end#2': <p0>}", .needs = {PREFIX(GRANTS_RIGHT_READ, "p/")}},
    {RPC "KV/Put", "kv/put", "{'key#1': <k>}", .needs = {KEY(GRANTS_RIGHT_WRITE, "k")}},
    {RPC "KV/Put", "kv/put", "{'key#1': <k>, 'prev_kv#4': true}", .needs = BOTH},
    {RPC "KV/Put", "kv/put", "{'key#1': <k>, 'ignore_value#5': true}", .needs = BOTH, 0, keys_put},
    {RPC "KV/Put", "kv/put", "{'key#1': <k>, 'ignore_lease#6': true}", .needs = BOTH},
    {RPC "KV/Put", "kv/put", "{'key#1': <k>, 'lease#3': 1}", .needs = {KEY(GRANTS_RIGHT_WRITE, "k"), KEY(LEASES, "leased")}, 0, keys_put},
    {RPC "KV/DeleteRange", "kv/deleterange", "{'key#1': <p/>, 'range_end#2': <p0>}", .needs = {PREFIX(GRANTS_RIGHT_WRITE, "p/")}},
    {RPC "KV/DeleteRange", "kv/deleterange", "{'key#1': <k>, 'prev_kv#3': true}", .needs = BOTH},
    TXN("{'compare#1': [{'key#3': <p/>, 'range_end#64': <p0>}], 'success#2': [" PUT_K "]}", .needs = {PREFIX(GRANTS_RIGHT_READ, "p/"), KEY(GRANTS_RIGHT_WRITE, "k")}),
    TXN("{'failure#3': [" PUT_K "]}", .needs = {KEY(GRANTS_RIGHT_WRITE, "k")}),
    TXN("{'success#2': [{'request_txn#4': {'failure#3': [{'request_range#1': {'key#1': <k>}}]}}]}", .needs = {KEY(GRANTS_RIGHT_READ, "k")}),
    TXN("{'failure#3': [{'request_txn#4': {'compare#1': [{'key#3': <k>}]}}]}", .needs = {KEY(GRANTS_RIGHT_READ, "k")}),
    TXN("{'failure#3': [{'request_put#2': {'key#1': <k>, 'lease#3': 2}}, {'request_txn#4': {'success#2': [{'request_delete_range#3': {'key#1': <d>}}]}}]}", .needs = {KEY(GRANTS_RIGHT_WRITE, "k"), KEY(GRANTS_RIGHT_WRITE, "d")}),
    {RPC "KV/Compact", "kv/compaction", "{'revision#1': 99999999}", .needs = ADMIN, OUT_OF_RANGE},

    {RPC "Watch/Watch", "watch", "{'create_request#1': {'key#1': <p/>, 'range_end#2': <p0>}}", .needs = {PREFIX(GRANTS_RIGHT_WATCH, "p/")}},
    {RPC "Watch/Watch", "watch", "{'create_request#1': {'key#1': <k>, 'prev_kv#6': true}}", .needs = {KEY(GRANTS_RIGHT_WATCH, "k"), KEY(GRANTS_RIGHT_READ, "k")}},

    {RPC "Lease/LeaseGrant", "lease/grant", "{'TTL#1': 9999}", .needs = ANY(LEASES)},
    {RPC "Lease/LeaseKeepAlive", "lease/keepalive", "{'ID#1': 1}", .needs = {KEY(LEASES, "leased")}, 0, keys_put},
    {RPC "Lease/LeaseRevoke", "lease/revoke", "{'ID#1': 1}", .needs = {KEY(LEASES, "leased")}, 0, keys_put},
    {NULL, "kv/lease/revoke", "{'ID#1': 1}", .needs = {KEY(LEASES, "leased")}, 0, keys_put},
    {RPC "Lease/LeaseTimeToLive", "lease/timetolive", "{'ID#1': 1, 'keys#2': true}", .needs = {KEY(GRANTS_RIGHT_READ, "leased")}, 0, keys_put},
    {RPC "Lease/LeaseTimeToLive", "kv/lease/timetolive", "{'ID#1': 1}", .needs = ANY(GRANTS_RIGHT_READ | LEASES)},
    {RPC "Lease/LeaseLeases", "lease/leases", "{}", .needs = ANY(GRANTS_RIGHT_READ | LEASES)},
    {NULL, "kv/lease/leases", "{}", .needs = ANY(GRANTS_RIGHT_READ | LEASES)},

    {"/v3lockpb.Lock/Lock", "lock/lock", "{'name#1': <l>, 'lease#2': 2}", .needs = {PREFIX(GRANTS_RIGHT_LOCK, "l/")}, 0, NULL, lock_free},
    {"/v3lockpb.Lock/Unlock", "lock/unlock", "{'key#1': <e/3>}", .needs = {KEY(GRANTS_RIGHT_LOCK, "e/3")}, 0, keys_put},
    {ELECTION "Campaign", "election/campaign", "{'name#1': <l>, 'lease#2': 2}", .needs = {PREFIX(GRANTS_RIGHT_LOCK, "l/")}, 0, NULL, lock_free},
    {ELECTION "Proclaim", "election/proclaim", "{'leader#1': {'key#2': <l/2>, 'lease#4': 2}}", .needs = {KEY(GRANTS_RIGHT_LOCK, "l/2")}, 0, NULL, lock_free},
    {ELECTION "Resign", "election/resign", "{'leader#1': {'key#2': <l/2>}}", .needs = {KEY(GRANTS_RIGHT_LOCK, "l/2")}},
    {ELECTION "Leader", "election/leader", "{'name#1': <e>}", .needs = {PREFIX(GRANTS_RIGHT_READ, "e/")}, 0, keys_put},
    {ELECTION "Observe", NULL, "{'name#1': <e>}", .needs = {PREFIX(GRANTS_RIGHT_READ, "e/"), PREFIX(GRANTS_RIGHT_WATCH, "e/")}},
    {NULL, "election/observe", "{}", .needs = ANY(GRANTS_RIGHT_WATCH), UNIMPLEMENTED},

    {RPC "Cluster/MemberList", "cluster/member/list", "{}", .needs = PUBLIC},
    {RPC "Cluster/MemberRemove", "cluster/member/remove", "{'ID#1': 5}", .needs = ADMIN, NOT_FOUND},
    {RPC "Cluster/MemberPromote", "cluster/member/promote", "{'ID#1': 5}", .needs = ADMIN, NOT_FOUND},
    {RPC "Cluster/MemberAdd", "cluster/member/add", "{}", .needs = ADMIN, UNIMPLEMENTED},
    {RPC "Cluster/MemberUpdate", "cluster/member/update", "{}", .needs = ADMIN, UNIMPLEMENTED},
    {RPC "Maintenance/Status", "maintenance/status", "{}", .needs = ANY(GRANTS_RIGHT_SELF)},
    {RPC "Maintenance/Alarm", "maintenance/alarm", "{}", .needs = ANY(GRANTS_RIGHT_SELF)},
    {RPC "Maintenance/Hash", "maintenance/hash", "{}", .needs = ADMIN},
    {RPC "Maintenance/HashKV", "maintenance/hashkv", "{}", .needs = ADMIN},
    {RPC "Maintenance/Defragment", "maintenance/defragment", "{}", .needs = ADMIN},
    {RPC "Maintenance/MoveLeader", "maintenance/transfer-leadership", "{'targetID#1': 5}", .needs = ADMIN, PRECONDITION},
    {RPC "Maintenance/Snapshot", "maintenance/snapshot", "{}", .needs = ADMIN, UNIMPLEMENTED},
    {RPC "Maintenance/Downgrade", "maintenance/downgrade", "{}", .needs = ADMIN, UNIMPLEMENTED},
    {"/grpc.health.v1.Health/Check", "/health", "{}", .needs = PUBLIC},
    {"/grpc.health.v1.Health/Watch", NULL, "{}", .needs = PUBLIC},
    {NULL, "/version", "{}", .needs = PUBLIC},
    {NULL, "/livez/serializable_read", "{}", .needs = PUBLIC},
    {NULL, "/readyz/non_learner", "{}", .needs = PUBLIC},

    {RPC "Auth/Authenticate", "auth/authenticate", "{'name#1': 'ann', 'password#2': 'right'}", .needs = PUBLIC},
    {RPC "Auth/AuthStatus", "auth/status", "{}", .needs = PUBLIC},
    {RPC "Auth/AuthEnable", "auth/enable", "{}", .needs = ADMIN},
    {RPC "Auth/AuthDisable", "auth/disable", "{}", .needs = ADMIN, 0, NULL, enable},
    {RPC "Auth/UserList", "auth/user/list", "{}", .needs = ADMIN},
    {RPC "Auth/UserGet", "auth/user/get", "{'name#1': 'probe'}", .needs = ANY(GRANTS_RIGHT_SELF)},
    {RPC "Auth/UserGet", "auth/user/get", "{'name#1': 'nobody'}", .needs = ADMIN, PRECONDITION},
    {RPC "Auth/UserAdd", "auth/user/add", "{'name#1': 'ann'}", .needs = ADMIN, PRECONDITION},
    {RPC "Auth/UserDelete", "auth/user/delete", "{'name#1': 'nobody'}", .needs = ADMIN, PRECONDITION},
    {RPC "Auth/UserChangePassword", "auth/user/changepw", "{'name#1': 'probe'}", .needs = ADMIN},
    {RPC "Auth/UserGrantRole", "auth/user/grant", "{'user#1': 'ann', 'role#2': 'probe'}", .needs = ADMIN},
    {RPC "Auth/UserRevokeRole", "auth/user/revoke", "{'name#1': 'ann', 'role#2': 'probe'}", .needs = ADMIN},
    {RPC "Auth/RoleList", "auth/role/list", "{}", .needs = ADMIN},
    {RPC "Auth/RoleGet", "auth/role/get", "{'role#1': 'probe'}", .needs = ANY(GRANTS_RIGHT_SELF)},
    {RPC "Auth/RoleGet", "auth/role/get", "{'role#1': 'none'}", .needs = ADMIN, PRECONDITION},
    {RPC "Auth/RoleAdd", "auth/role/add", "{'name#1': 'r'}", .needs = ADMIN},
    {RPC "Auth/RoleGrantPermission", "auth/role/grant", "{'name#1': 'r', 'perm#2': {'key#2': <k>}}", .needs = ADMIN},
    {RPC "Auth/RoleRevokePermission", "auth/role/revoke", "{'role#1': 'r', 'key#2': <k>}", .needs = ADMIN},
    {RPC "Auth/RoleDelete", "auth/role/delete", "{'role#1': 'r'}", .needs = ADMIN},
    {NULL, "auth/other", "{}", .needs = ADMIN, UNIMPLEMENTED},
};
/* clang-format on */
#define CALLS_N (sizeof(calls) / sizeof(calls[0]))

/* ---- Sending: the status is gRPC's code ---- */

/* A watch is refused in its first answer. */
static long code_of(const char *bytes, size_t n)
{
    return memmem(bytes, n, "permission denied", strlen("permission denied")) != NULL ? DENIED : 0;
}

static long socket_ask(const char *path, const char *body, const char *token)
{
    char field[256] = "";

    if (token != NULL) {
        snprintf(field, sizeof(field), "Sec-WebSocket-Protocol: Bearer, %s\r\n", token);
    }
    const int fd = websocket_client_open(address, path, field);
    if (fd < 0) {
        return fd == -403 ? DENIED : fd != -401 ? fd : token != NULL ? INVALID_TOKEN : NO_IDENTITY;
    }
    char *request = etcd_ask_json(body);
    websocket_client_send(fd, FRAME_TEXT, request);
    char *answer = websocket_client_next(fd, FRAME_TEXT);
    const long code = code_of(answer, strlen(answer));
    assert_true(code != 0 || strstr(answer, "\"result\"") != NULL);
    free(request);
    free(answer);
    close(fd);
    return code;
}

static void probe_send(const struct rights_api *api, const struct rights_probe *probe,
                       const char *token, struct http_answer *ret_answer)
{
    const char *body = ((const struct probed *)probe->own)->body;
    char whole[512];

    if (probe->method == NULL) {
        ret_answer->status = socket_ask(probe->path, body, token);
        return;
    }
    snprintf(whole, sizeof(whole), "%s%s", body,
             strcmp(probe->path, "/v3/watch") == 0 ? "{'cancel_request': {}}" : "");
    const struct etcd_reply reply = etcd_ask(api->address, token, probe->path, whole);
    ret_answer->status = reply.code != 0 ? reply.code : code_of(reply.bytes, reply.n);
    if (reply.status != 0 &&
        (reply.code == NO_IDENTITY || reply.code == INVALID_TOKEN || reply.code == DENIED)) {
        assert_int_equal(reply.status, reply.code == DENIED ? 403 : 401);
    }
}

static struct rights_probe probe_of(const struct probed *call, const char *method, const char *path)
{
    return (struct rights_probe){.method = method,
                                 .path = path,
                                 .needs = {call->needs[0], call->needs[1]},
                                 .status = call->code,
                                 .prepare = call->prepare,
                                 .undo = call->undo,
                                 .own = call};
}

static void prove(const struct route_table *table, const struct rights_probe *probes, size_t n)
{
    const struct rights_api api = {.table = table,
                                   .address = address,
                                   .missing = NO_IDENTITY,
                                   .wrong = INVALID_TOKEN,
                                   .denied = DENIED,
                                   .send = probe_send};

    rights_prove(&rights, &api, probes, n);
}

/* ---- Tests ---- */

/* A wildcard stands in only for a route that is one itself. */
static void expect_own_row(const struct route_table *table, const char *path)
{
    const struct route *row = route_find(table, h2o_iovec_init("POST", 4), path, strlen(path));

    if (row == NULL || strncmp(row->path, path, row->path_length) != 0 ||
        strcmp(path + row->path_length, row->has_rest ? "*" : "") != 0) {
        fail_msg("%s has no row", path);
    }
}

static int node_start(void **state)
{
    char listen[64];

    snprintf(address, sizeof(address), "127.0.0.1:%u", port_free());
    snprintf(listen, sizeof(listen), "--etcd-listen=%s", address);
    cluster = cluster_start(1, (const char *const[]){listen, NULL});
    cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, 0));
    rights_do(&rights, "PUT", "/users/ann", "{'password':'right'}");
    root_ask("/v3/lease/grant", "{'TTL': 9999, 'ID': 2}");
    root_ask("/v3/lease/grant", "{'TTL': 9999, 'ID': 3}");
    return 0;
}

TEST_GROUP(node_start, cluster_teardown)

TEST(each_method_and_route_has_a_row_of_its_own)
{
    size_t n_methods = 0, n_routes = 0;

    for (const struct etcd_method *method = etcd_methods; method < etcd_methods + etcd_methods_n;
         method++) {
        if (method->rpc.path != NULL) {
            expect_own_row(&etcd_rpc_rights, method->rpc.path);
            n_methods++;
        }
        if (method->route != NULL) {
            expect_own_row(&etcd_rights, method->route);
            n_routes++;
        }
    }
    assert_int_equal(n_methods, etcd_rpc_rights.n);
    assert_int_equal(n_routes + 4, etcd_rights.n); /* And /version, /health and the probes */
}

TEST(each_method_of_grpc_needs_its_rights)
{
    struct rights_probe probes[CALLS_N];
    size_t n = 0;

    for (size_t i = 0; i < CALLS_N; i++) {
        if (calls[i].method != NULL) {
            probes[n++] = probe_of(&calls[i], "POST", calls[i].method);
        }
    }
    prove(&etcd_rpc_rights, probes, n);
}

TEST(each_path_and_websocket_needs_its_rights)
{
    struct rights_probe probes[2 * CALLS_N];
    char paths[CALLS_N][64];
    size_t n = 0;

    for (size_t i = 0; i < CALLS_N; i++) {
        const char *path = calls[i].path;
        if (path == NULL) {
            continue;
        }
        snprintf(paths[i], sizeof(paths[i]), "%s%s", path[0] == '/' ? "" : "/v3/", path);
        probes[n++] = probe_of(&calls[i], "POST", paths[i]);
        if (strcmp(path, "watch") == 0 || strcmp(path, "lease/keepalive") == 0) {
            probes[n++] = probe_of(&calls[i], NULL, paths[i]);
        }
    }
    prove(&etcd_rights, probes, n);
}

TEST(the_node_stops_cleanly)
{
    cluster_stop(cluster);
}
