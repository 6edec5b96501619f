/* The route tables of etcd's API, with the right that each call needs, and the search for a
 * request's token. In the tables, the most frequent calls come first. */
#include "api/etcd/rights.h"

#include "api/etcd/call.h"
#include "api/etcd/etcd.h"
#include "front/http/caller.h"
#include "front/http/endpoint.h"
#include "front/http/query.h"
#include "front/http/websocket.h"
#include "front/loop/credentials.h"

#include <string.h>

#define RIGHTS_TO_SEE_LEASES (LEASE_RIGHTS_TO_LOOK)

#define SERVER   "/etcdserverpb."
#define ELECTION "/v3electionpb.Election/"

/* The calls that exist in both gRPC and JSON, as X(gRPC method, JSON path, required rights).
 * MemberList is public, because clients call it before they log in. */
#define CALLS(X)                                                                                   \
    X(SERVER "KV/Range", "kv/range", GRANTS_RIGHT_READ)                                            \
    X(SERVER "KV/Put", "kv/put", GRANTS_RIGHT_WRITE)                                               \
    X(SERVER "KV/Txn", "kv/txn", GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE)                           \
    X(SERVER "KV/DeleteRange", "kv/deleterange", GRANTS_RIGHT_WRITE)                               \
    X(SERVER "KV/Compact", "kv/compaction", GRANTS_RIGHT_ADMIN)                                    \
    X(SERVER "Watch/Watch", "watch", GRANTS_RIGHT_WATCH)                                           \
    X(SERVER "Lease/LeaseKeepAlive", "lease/keepalive", LEASE_RIGHTS)                              \
    X(SERVER "Lease/LeaseGrant", "lease/grant", LEASE_RIGHTS)                                      \
    X(SERVER "Lease/LeaseRevoke", "lease/revoke", LEASE_RIGHTS)                                    \
    X(SERVER "Lease/LeaseTimeToLive", "lease/timetolive", RIGHTS_TO_SEE_LEASES)                    \
    X(SERVER "Lease/LeaseLeases", "lease/leases", RIGHTS_TO_SEE_LEASES)                            \
    X("/v3lockpb.Lock/Lock", "lock/lock", GRANTS_RIGHT_LOCK)                                       \
    X("/v3lockpb.Lock/Unlock", "lock/unlock", GRANTS_RIGHT_LOCK)                                   \
    X(ELECTION "Campaign", "election/campaign", GRANTS_RIGHT_LOCK)                                 \
    X(ELECTION "Proclaim", "election/proclaim", GRANTS_RIGHT_LOCK)                                 \
    X(ELECTION "Resign", "election/resign", GRANTS_RIGHT_LOCK)                                     \
    X(ELECTION "Leader", "election/leader", GRANTS_RIGHT_READ)                                     \
    X(SERVER "Cluster/MemberList", "cluster/member/list", ROUTE_RIGHTS_PUBLIC)                     \
    X(SERVER "Cluster/MemberRemove", "cluster/member/remove", GRANTS_RIGHT_ADMIN)                  \
    X(SERVER "Cluster/MemberPromote", "cluster/member/promote", GRANTS_RIGHT_ADMIN)                \
    X(SERVER "Maintenance/Status", "maintenance/status", RIGHTS_ANY)                               \
    X(SERVER "Maintenance/Alarm", "maintenance/alarm", RIGHTS_ANY)                                 \
    X(SERVER "Maintenance/Hash", "maintenance/hash", GRANTS_RIGHT_ADMIN)                           \
    X(SERVER "Maintenance/HashKV", "maintenance/hashkv", GRANTS_RIGHT_ADMIN)                       \
    X(SERVER "Maintenance/Defragment", "maintenance/defragment", GRANTS_RIGHT_ADMIN)               \
    X(SERVER "Maintenance/MoveLeader", "maintenance/transfer-leadership", GRANTS_RIGHT_ADMIN)

#define ROW(path, rights_)                                                                         \
    {                                                                                              \
        ROUTE_AT(path), .rights = (rights_)                                                        \
    }
#define JSON_ROW(method, path, rights)            ROW(path, rights),
#define JSON_AUTH_ROW(verb, method, path, rights) ROW("auth/" path, rights),
#define RPC_ROW(method, path, rights)             ROW(method, rights),
#define RPC_AUTH_ROW(verb, method, path, rights)  ROW(SERVER "Auth/" method, rights),

/* clang-format off */
static const struct route json_rows[] = {
    CALLS(JSON_ROW)
    ETCD_AUTH_CALLS(JSON_AUTH_ROW)
    ROW("kv/lease/revoke", LEASE_RIGHTS),
    ROW("kv/lease/timetolive", RIGHTS_TO_SEE_LEASES),
    ROW("kv/lease/leases", RIGHTS_TO_SEE_LEASES),
    ROW("/version", ROUTE_RIGHTS_PUBLIC),
    ROW("/health", ROUTE_RIGHTS_PUBLIC),
    ROW("/livez/serializable_read", ROUTE_RIGHTS_PUBLIC),
    {ROUTE_BELOW("/readyz/"), .rights = ROUTE_RIGHTS_PUBLIC},
    /* All other paths below these prefixes are answered with "unimplemented". */
    {ROUTE_BELOW("auth/"), .rights = GRANTS_RIGHT_ADMIN},
    {ROUTE_BELOW("cluster/"), .rights = GRANTS_RIGHT_ADMIN},
    {ROUTE_BELOW("maintenance/"), .rights = GRANTS_RIGHT_ADMIN},
    {ROUTE_BELOW("election/"), .rights = GRANTS_RIGHT_WATCH},
};

static const struct route rpc_rows[] = {
    CALLS(RPC_ROW)
    ETCD_AUTH_CALLS(RPC_AUTH_ROW)
    ROW(SERVER "KV/RangeStream", GRANTS_RIGHT_READ),
    ROW(ELECTION "Observe", GRANTS_RIGHT_WATCH),
    ROW(SERVER "Cluster/MemberAdd", GRANTS_RIGHT_ADMIN),
    ROW(SERVER "Cluster/MemberUpdate", GRANTS_RIGHT_ADMIN),
    ROW(SERVER "Maintenance/Snapshot", GRANTS_RIGHT_ADMIN),
    ROW(SERVER "Maintenance/Downgrade", GRANTS_RIGHT_ADMIN),
    ROW("/grpc.health.v1.Health/Check", ROUTE_RIGHTS_PUBLIC),
    ROW("/grpc.health.v1.Health/Watch", ROUTE_RIGHTS_PUBLIC),
};
/* clang-format on */

size_t etcd_prefix_length(const char *path, size_t length)
{
    static const char *const prefixes[] = {"/v3/", "/v3beta/", "/v3alpha/"};

    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        size_t n = strlen(prefixes[i]);
        if (length >= n && memcmp(path, prefixes[i], n) == 0) {
            return n;
        }
    }
    return 0;
}

/* ---- Tokens ---- */

/* Removes the first item from a list in an HTTP header, and returns the item without surrounding
 * white space. */
static h2o_iovec_t item_take(h2o_iovec_t *list, char separator)
{
    const char *end = memchr(list->base, separator, list->len);
    const size_t n = end != NULL ? (size_t)(end - list->base) : list->len;
    const h2o_iovec_t item = h2o_str_stripws(list->base, n);
    const size_t taken = n + (end != NULL);

    *list = h2o_iovec_init(list->base + taken, list->len - taken);
    return item;
}

/* Returns the token of a WebSocket request, or an empty string. A browser cannot set the
 * Authorization header for a WebSocket. Instead it offers two subprotocols, "Bearer" and the token,
 * or it sends the cookie "token". */
static h2o_iovec_t socket_token(const h2o_req_t *req)
{
    static const char name[] = "token=";
    h2o_iovec_t offers = parts_header(req, "sec-websocket-protocol"),
                cookies = parts_header(req, "cookie");
    const h2o_iovec_t first = item_take(&offers, ',');

    if (h2o_memis(first.base, first.len, H2O_STRLIT("Bearer"))) {
        return item_take(&offers, ',');
    }
    while (cookies.len > 0 && parts_header(req, "authorization").len == 0) {
        const h2o_iovec_t cookie = item_take(&cookies, ';');
        if (cookie.len >= strlen(name) && memcmp(cookie.base, name, strlen(name)) == 0) {
            return h2o_iovec_init(cookie.base + strlen(name), cookie.len - strlen(name));
        }
    }
    return (h2o_iovec_t){0};
}

static h2o_iovec_t token_find(h2o_req_t *req)
{
    const h2o_iovec_t token = parts_header(req, "grpc-metadata-token");

    return token.len == 0 && websocket_is_wanted(req) ? socket_token(req) : token;
}

h2o_iovec_t etcd_token_of(h2o_req_t *req)
{
    const h2o_iovec_t token = token_find(req);

    return token.len > 0 ? token : credentials_bearer_read(parts_header(req, "authorization"));
}

static void dispatch(h2o_req_t *req, struct loop *loop, const struct route *, h2o_iovec_t path)
{
    /* Probes of /health name each alarm that they ignore. */
    static const char *const repeatable[] = {"exclude", NULL};

    /* The clients of etcd rely on calls that outlast their token. */
    caller_outlast_token(loop, &http_caller_of(req)->caller);
    if (query_is_unambiguous(req, loop, repeatable) && query_lacks_dry_run(req, loop)) {
        etcd_endpoint(req, loop, path.base, path.len);
    }
}

const struct route_table etcd_rights = {.rows = json_rows,
                                        .n = sizeof(json_rows) / sizeof(json_rows[0]),
                                        .prefix_length = etcd_prefix_length,
                                        .token_find = token_find,
                                        .dispatch = dispatch,
                                        .unknown = etcd_unknown};
const struct route_table etcd_rpc_rights = {.rows = rpc_rows,
                                            .n = sizeof(rpc_rows) / sizeof(rpc_rows[0])};
