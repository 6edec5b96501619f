/* See routes.h. */
#include "api/routes.h"

#include "api/access/access.h"
#include "api/consul/consul.h"
#include "api/etcd/etcd.h"
#include "api/etcd/rights.h"
#include "api/native/history.h"
#include "api/native/keys.h"
#include "api/native/lease.h"
#include "api/native/list_leases.h"
#include "api/native/list_usage.h"
#include "api/native/lock.h"
#include "api/native/txn.h"
#include "api/native/watch.h"
#include "api/native/watchers.h"
#include "api/ops/backup.h"
#include "api/ops/console.h"
#include "api/ops/members.h"
#include "api/ops/openapi.h"
#include "api/ops/status.h"
#include "api/ops/tiers.h"
#include "api/ops/timeline.h"
#include "api/ops/top.h"
#include "http/api.h"
#include "http/preferences.h"
#include "http/respond.h"
#include "kv/lease_rule.h"

#include <string.h>

static void member_below(h2o_req_t *req, struct loop *loop, const char *rest, size_t length)
{
    if (length > 0) {
        member_endpoint(req, loop, rest, length);
    } else {
        respond_no_such_path(req, loop);
    }
}

#define READS      "GET, HEAD"
#define TXN_RIGHTS (RIGHT_READ | RIGHT_WRITE | RIGHT_LOCK)

/* The most frequent requests come first. */
/* clang-format off */
static const struct route rows[] = {
    {ROUTE_BELOW("/key/"),         .methods = READS,  .rights = RIGHT_READ,    .rest_handler = key_endpoint, .passes_on = true},
    {ROUTE_BELOW("/key/"),                            .rights = RIGHT_WRITE,   .rest_handler = key_endpoint},
    {ROUTE_AT("/key"),             .methods = READS,  .rights = RIGHT_READ,    .handler = keys_endpoint, .passes_on = true},
    {ROUTE_AT("/key"),                                .rights = RIGHT_WRITE,   .handler = keys_endpoint},
    {ROUTE_AT("/txn"),             .methods = "POST", .rights = TXN_RIGHTS,    .handler = txn_endpoint},
    {ROUTE_AT("/watch"),           .methods = READS,  .rights = RIGHT_WATCH,   .handler = watch_endpoint},
    {ROUTE_AT("/history"),         .methods = READS,  .rights = RIGHT_READ,    .handler = history_prefix_endpoint},
    {ROUTE_BELOW("/history/"),     .methods = READS,  .rights = RIGHT_READ,    .rest_handler = history_endpoint},
    {ROUTE_BELOW("/lock/"),  .methods = "POST, DELETE", .rights = RIGHT_LOCK,  .rest_handler = lock_endpoint},
    {ROUTE_AT("/lock"),            .methods = READS,  .rights = RIGHT_READ | RIGHT_LOCK, .handler = list_locks_endpoint},
    {ROUTE_AT("/lease"),           .methods = READS,  .rights = RIGHT_ADMIN,   .handler = list_leases_endpoint, .passes_on = true},
    {ROUTE_AT("/lease"),                              .rights = LEASE_RIGHTS,  .rest_handler = lease_endpoint},
    {ROUTE_BELOW("/lease/"),                          .rights = LEASE_RIGHTS,  .rest_handler = lease_endpoint},

    {ROUTE_AT("/livez"),           .methods = READS,  .rights = RIGHTS_PUBLIC, .handler = livez_endpoint},
    {ROUTE_AT("/readyz"),          .methods = READS,  .rights = RIGHTS_PUBLIC, .handler = readyz_endpoint},
    {ROUTE_AT("/leader"),          .methods = READS,  .rights = RIGHTS_PUBLIC, .handler = leader_endpoint},
    {ROUTE_AT("/status"),          .methods = READS,  .rights = RIGHT_MONITOR, .report = status_report},
    {ROUTE_AT("/status/series"),   .methods = READS,  .rights = RIGHT_MONITOR, .report = status_series_report},
    {ROUTE_AT("/status/events"),   .methods = READS,  .rights = RIGHT_MONITOR, .report = status_events_report},
    {ROUTE_AT("/metrics"),         .methods = READS,  .rights = RIGHT_MONITOR, .handler = metrics_endpoint},
    {ROUTE_AT("/members"),         .methods = READS,  .rights = RIGHT_MONITOR, .report = members_report},
    {ROUTE_AT("/tiers"),           .methods = READS,  .rights = RIGHT_MONITOR, .report = tiers_report},
    {ROUTE_AT("/tiers/curve"),     .methods = READS,  .rights = RIGHT_MONITOR, .report = tiers_curve_report},
    {ROUTE_AT("/tiers/cost"),      .methods = READS,  .rights = RIGHT_MONITOR, .report = tiers_cost_report},
    {ROUTE_AT("/tiers/top"),       .methods = READS,  .rights = RIGHT_MONITOR, .report = tiers_top_report},
    {ROUTE_AT("/tiers/usage"),     .methods = READS,  .rights = RIGHT_READ,    .report = list_usage_report},
    {ROUTE_AT("/watchers"),        .methods = READS,  .rights = RIGHT_WRITE,   .report = watchers_report},
    {ROUTE_AT("/join"),            .methods = "POST", .rights = RIGHT_JOIN,    .handler = join_endpoint},
    {ROUTE_AT("/observers"),       .methods = "POST", .rights = RIGHT_JOIN,    .handler = observers_endpoint},
    {ROUTE_AT("/leave"),           .methods = "POST", .rights = RIGHT_JOIN,    .handler = leave_endpoint},
    {ROUTE_BELOW("/members/"),                        .rights = RIGHT_ADMIN,   .rest_handler = member_below},
    {ROUTE_AT("/transfer"),        .methods = "POST", .rights = RIGHT_ADMIN,   .handler = transfer_endpoint},
    {ROUTE_AT("/backup"),          .methods = "GET",  .rights = RIGHT_ADMIN,   .handler = backup_endpoint},

    {ROUTE_AT("/login"),           .methods = "POST", .rights = RIGHTS_PUBLIC, .handler = login_endpoint},
    {ROUTE_AT("/whoami"),          .methods = READS,  .rights = RIGHT_SELF,    .handler = whoami_endpoint},
    {ROUTE_AT("/whoami/password"), .methods = "PUT",  .rights = RIGHT_SELF,    .handler = own_password_endpoint},
    {ROUTE_AT("/auth"),     .methods = READS ", PUT", .rights = RIGHT_ADMIN,   .handler = auth_endpoint},
    {ROUTE_AT("/users"),                              .rights = RIGHT_ADMIN,   .rest_handler = users_endpoint},
    {ROUTE_BELOW("/users/"),                          .rights = RIGHT_ADMIN,   .rest_handler = users_endpoint},
    {ROUTE_AT("/roles"),                              .rights = RIGHT_ADMIN,   .rest_handler = roles_endpoint},
    {ROUTE_BELOW("/roles/"),                          .rights = RIGHT_ADMIN,   .rest_handler = roles_endpoint},

    {ROUTE_AT("/openapi.json"),    .methods = READS,  .rights = RIGHTS_PUBLIC, .handler = openapi_endpoint},
    {ROUTE_AT("/"),                .methods = READS,  .rights = RIGHTS_PUBLIC, .handler = console_entry_endpoint, .passes_on = true},
    {ROUTE_AT("/ui"),              .methods = READS,  .rights = RIGHTS_PUBLIC, .handler = console_entry_endpoint, .passes_on = true},
    {ROUTE_BELOW("/ui/"),          .methods = READS,  .rights = RIGHTS_PUBLIC, .rest_handler = console_endpoint, .passes_on = true},
};
/* clang-format on */

/* Whether the path is this one, or below it. */
static bool is_within(const char *path, size_t length, const char *folder)
{
    const size_t n = strlen(folder);
    return length >= n && memcmp(path, folder, n) == 0 && (length == n || path[n] == '/');
}

static bool has_header(const h2o_req_t *req, const h2o_token_t *name)
{
    return h2o_find_header(&req->headers, name, -1) != -1;
}

/* Whether the request is PUT FOLDER/NAME. */
static bool puts_into(const h2o_req_t *req, const char *path, size_t length, const char *folder)
{
    const size_t n = strlen(folder) + 1;
    return route_method_is_in(req->method, "PUT") && length > n &&
           is_within(path, length, folder) && memchr(path + n, '/', length - n) == NULL;
}

/* Only keys have an ETag, and only users and roles take a star besides. A client may rely on its
 * condition, so no route ignores one. False: the request was answered. */
static bool conditions_admit(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    if (route_method_is_in(req->method, "GET, HEAD")) {
        if (preferences_match_holds(req, 0)) {
            return true;
        }
        respond_error(req, loop, 412, "changed", "only one key has an ETag for If-Match",
                      OUTCOME_NONE);
        return false;
    }
    if (is_within(path, length, "/key") || is_within(path, length, "/txn")) {
        return true; /* They refuse with advice of their own */
    }
    const bool of_user = puts_into(req, path, length, "/users");
    if (!has_header(req, H2O_TOKEN_IF_UNMODIFIED_SINCE) &&
        (of_user || !has_header(req, H2O_TOKEN_IF_MATCH)) &&
        (of_user || puts_into(req, path, length, "/roles") ||
         !has_header(req, H2O_TOKEN_IF_NONE_MATCH))) {
        return true;
    }
    respond_error(req, loop, 501, "not_implemented",
                  "this request does not support the condition in its If- header",
                  OUTCOME_NOT_APPLIED);
    return false;
}

static void dispatch(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path)
{
    const bool is_one_key = route->rest_handler == key_endpoint && path.len > route->path_length;

    if (!is_one_key && !conditions_admit(req, loop, path.base, path.len)) {
        return;
    }
    if (!route_takes(route, req->method)) {
        respond_not_allowed(req, loop, route->methods);
    } else if (route->report != NULL) {
        report_begin(req, loop, route);
    } else {
        route_call(req, loop, route, path);
    }
}

const struct route_table native_routes = {.rows = rows,
                                          .n = sizeof(rows) / sizeof(rows[0]),
                                          .dispatch = dispatch,
                                          .unknown = respond_no_such_path};

/* ---- All APIs ---- */

static const struct route_table *table_of(const char *path, size_t length)
{
    if (length > 1 && path[1] == 'k') { /* Most requests */
        return &native_routes;
    }
    return consul_has_path(path, length) ? &consul_routes
           : etcd_has_path(path, length) ? &etcd_rights
                                         : &native_routes;
}

static bool error_answer(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message)
{
    /* Only browsers get 421. The other APIs would turn it into a status of their own. */
    return status != 421 && (consul_answer_error(req, loop, status, code, message) ||
                             etcd_answer_error(req, loop, status, code, message));
}

const struct http_api api_routes = {
    .table_of = table_of, .answer_error = error_answer, .open_page = status_open_page};

static bool probe_admit(h2o_req_t *req, struct loop *loop, h2o_iovec_t path)
{
    static const char *const probes[] = {"/livez", "/readyz", "/status", "/metrics"};
    for (size_t i = 0; i < sizeof(probes) / sizeof(probes[0]); i++) {
        if (h2o_memis(path.base, path.len, probes[i], strlen(probes[i]))) {
            return true;
        }
    }
    respond_unavailable(req, loop, "no_leader",
                        replica_obstacle_sentence(REPLICA_OBSTACLE_WRONG_DATA),
                        OUTCOME_NOT_APPLIED);
    return false;
}

const struct http_api api_probes = {.table_of = table_of,
                                    .admit = probe_admit,
                                    .answer_error = error_answer,
                                    .open_page = status_open_page};
