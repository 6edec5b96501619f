/* The route table of the native HTTP API, and the choice between the native, Consul and etcd APIs
 * by the path of a request. */
#include "api/routes.h"

#include "api/access/access.h"
#include "api/access/rules.h"
#include "api/consul/consul.h"
#include "api/etcd/etcd.h"
#include "api/etcd/rights.h"
#include "api/native/check.h"
#include "api/native/erase.h"
#include "api/native/history.h"
#include "api/native/import.h"
#include "api/native/keys.h"
#include "api/native/lease.h"
#include "api/native/list.h"
#include "api/native/list_leases.h"
#include "api/native/list_usage.h"
#include "api/native/lock.h"
#include "api/native/rollouts.h"
#include "api/native/txn.h"
#include "api/native/undo.h"
#include "api/native/watch/watch.h"
#include "api/native/watch/watchers.h"
#include "api/native/when.h"
#include "api/ops/backup.h"
#include "api/ops/backup_history.h"
#include "api/ops/console.h"
#include "api/ops/defragment.h"
#include "api/ops/health.h"
#include "api/ops/members.h"
#include "api/ops/openapi.h"
#include "api/ops/probes.h"
#include "api/ops/status.h"
#include "api/ops/tiers.h"
#include "api/ops/timeline.h"
#include "api/ops/top.h"
#include "core/kv/lease/lease_rule.h"
#include "front/http/api.h"
#include "front/http/probe_checks.h"
#include "front/http/query.h"
#include "front/http/respond.h"
#include "front/http/write.h"

#include <string.h>

/* ---- Query parameters of writes ---- */

#define MEMBER(name) offsetof(struct write_query, name)
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define LIST(known, array)                                                                         \
    {                                                                                              \
        known, array, COUNT(array)                                                                 \
    }

/* clang-format off */
#define FORCE   {"force",   PARAMETER_FLAG,   MEMBER(force),   0, 0, NULL}
#define DRY_RUN {"dry_run", PARAMETER_FLAG,   MEMBER(dry_run), 0, 0, NULL}
#define LEASE   {"lease",   PARAMETER_NUMBER, MEMBER(lease),   1, INT64_MAX, "the id of a lease"}
#define FENCE                                                                                     \
    {"locked", PARAMETER_TEXT,   MEMBER(locked), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},              \
    {"token",  PARAMETER_NUMBER, MEMBER(token),  1, UINT64_MAX, "the token of a lock"}

static const struct parameter
    put_list[] = {
        /* "flags" must be first: CHANGE_GIVEN_FLAGS is the bit of the first parameter. */
        {"flags", PARAMETER_NUMBER,   MEMBER(flags),  0, UINT64_MAX, NULL},
        {"ttl",   PARAMETER_DURATION, MEMBER(ttl_ms), 1, UINT64_C(1) << 42, "a duration from 1ms on, such as 30s or 1h"},
        {"keep",  PARAMETER_FLAG,     MEMBER(keep),   0, 0, NULL},
        {"from",  PARAMETER_NUMBER,   MEMBER(from),   1, UINT64_MAX - 1, "a revision"},
        LEASE, DRY_RUN, FENCE, FORCE},
    key_list[] = {DRY_RUN, FENCE},
    post_list[] = {{"rows", PARAMETER_FLAG, MEMBER(rows), 0, 0, NULL}},
    prefix_list[] = {
        {"prefix", PARAMETER_TEXT, MEMBER(prefix), 0, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"all",    PARAMETER_FLAG, MEMBER(all),    0, 0, NULL}},
    rollout_list[] = {
        {"prefix", PARAMETER_TEXT, MEMBER(prefix), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        LEASE},
    dry_run_list[] = {DRY_RUN},
    txn_list[] = {
        /* The order is that of TXN_GIVEN_MAX_STALE and TXN_GIVEN_READ. */
        {"max_stale", PARAMETER_DURATION, MEMBER(read.stale_ms_max), 0, UINT64_MAX, NULL},
        {"level",     PARAMETER_LEVEL,    MEMBER(read.level),        0, 0, NULL},
        {"peek",      PARAMETER_FLAG,     MEMBER(read.peek),         0, 0, NULL},
        {"assume_write", PARAMETER_FLAG,  MEMBER(assume_write),      0, 0, NULL},
        DRY_RUN},
    unlock_list[] = {LEASE},
    member_list[] = {FORCE};

static const struct parameter_list
    of_put = LIST("ttl, lease, flags, keep, from, force, locked, token and dry_run", put_list),
    of_key = LIST("locked, token and dry_run; keep, ttl, lease, flags and from belong to a PUT", key_list),
    of_post = LIST("rows", post_list),
    of_prefix = LIST("prefix and all", prefix_list),
    of_rollout = LIST("prefix and lease", rollout_list),
    of_dry_run = LIST("dry_run", dry_run_list),
    of_txn = LIST("level, max_stale, peek, dry_run and assume_write", txn_list),
    of_unlock = LIST("lease", unlock_list),
    of_member = LIST("force", member_list);

/* ---- Query parameters that take a time instead of a revision ---- */

static const struct route_time
    get_times[] = {{"revision", ROUTE_TIME_STATE}, {"after", ROUTE_TIME_AFTER}, {0}},
    put_times[] = {{"from", ROUTE_TIME_STATE}, {0}},
    list_times[] = {{"revision", ROUTE_TIME_STATE}, {0}},
    undo_times[] = {{"since", ROUTE_TIME_AFTER}, {"to", ROUTE_TIME_STATE}, {"until", ROUTE_TIME_STATE}, {0}},
    watch_times[] = {{"after", ROUTE_TIME_RESUME}, {0}},
    history_times[] = {{"before", ROUTE_TIME_BEFORE}, {0}};

/* ---- The native API's routes: paths, methods, required rights and handlers ---- */

#define READS      "GET, HEAD"
#define TXN_RIGHTS (GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK)
#define OF_KEY     (ROUTE_HEADER_ETAGS | ROUTE_HEADER_ORIGIN)

/* The table is searched in order, so the most frequent requests come first. */
static const struct route rows[] = {
    {ROUTE_BELOW("/key/"),                 .methods = READS,    .rights = GRANTS_RIGHT_READ,    .rest_handler = key_get_endpoint, .times = get_times, .reads_query = true, .headers = ROUTE_HEADER_ETAGS},
    {ROUTE_BELOW("/key/"),                 .methods = "PUT",    .rights = GRANTS_RIGHT_WRITE,   .write = key_put_endpoint, .times = put_times, .parameters = &of_put, .headers = OF_KEY},
    {ROUTE_BELOW("/key/"),                 .methods = "PATCH",  .rights = GRANTS_RIGHT_WRITE,   .write = key_patch_endpoint, .parameters = &of_key, .headers = OF_KEY},
    {ROUTE_BELOW("/key/"),                 .methods = "DELETE", .rights = GRANTS_RIGHT_WRITE,   .write = key_delete_endpoint, .parameters = &of_key, .headers = OF_KEY},
    {ROUTE_AT("/key"),                     .methods = READS,    .rights = GRANTS_RIGHT_READ,    .handler = list_endpoint, .times = list_times, .reads_query = true},
    {ROUTE_LIKE("/key", ""),               .methods = "POST",   .rights = GRANTS_RIGHT_WRITE,   .write = keys_post_endpoint, .parameters = &of_post, .headers = ROUTE_HEADER_ORIGIN},
    {ROUTE_AT("/key"),                     .methods = "DELETE", .rights = GRANTS_RIGHT_WRITE,   .write = list_delete_endpoint, .parameters = &of_prefix, .headers = ROUTE_HEADER_ORIGIN},
    {ROUTE_AT("/txn"),                     .methods = "POST",   .rights = TXN_RIGHTS,           .write = txn_endpoint, .parameters = &of_txn, .headers = ROUTE_HEADER_ORIGIN},
    {ROUTE_AT("/check/schemas"),           .methods = "POST",   .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, .write = check_schemas_endpoint, .reads_query = true},
    {ROUTE_AT("/check/quotas"),            .methods = "POST",   .rights = GRANTS_RIGHT_READ,    .write = check_quotas_endpoint, .reads_query = true},
    {ROUTE_AT("/undo"),                    .methods = "POST",   .rights = GRANTS_RIGHT_READ,    .write = undo_endpoint, .times = undo_times, .reads_query = true, .headers = ROUTE_HEADER_ORIGIN},
    {ROUTE_AT("/watch"),                   .methods = "POST",   .rights = GRANTS_RIGHT_WATCH,   .handler = watch_endpoint, .times = watch_times, .reads_query = true},
    {ROUTE_AT("/watch"),                   .methods = READS,    .rights = GRANTS_RIGHT_WATCH,   .handler = watch_endpoint, .times = watch_times, .reads_query = true, .report = watchers_sign_off_report},
    {ROUTE_AT("/history"),                 .methods = READS,    .rights = GRANTS_RIGHT_READ,    .handler = history_prefix_endpoint, .times = history_times, .reads_query = true},
    {ROUTE_BELOW("/history/"),             .methods = READS,    .rights = GRANTS_RIGHT_READ,    .rest_handler = history_endpoint, .times = history_times, .reads_query = true},
    {ROUTE_AT("/history"),                 .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = erase_prefix_endpoint, .parameters = &of_prefix, .headers = ROUTE_HEADER_ORIGIN},
    {ROUTE_BELOW("/history/"),             .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = erase_key_endpoint, .headers = ROUTE_HEADER_ORIGIN},
    {ROUTE_AT("/revision"),                .methods = READS,    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WATCH, .handler = when_endpoint, .reads_query = true},
    {ROUTE_BELOW("/lock/"),                .methods = "POST",   .rights = GRANTS_RIGHT_LOCK,    .write = lock_endpoint},
    {ROUTE_BELOW("/lock/"),                .methods = "DELETE", .rights = GRANTS_RIGHT_LOCK,    .write = lock_release_endpoint, .parameters = &of_unlock},
    {ROUTE_AT("/lock"),                    .methods = READS,    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK, .handler = list_locks_endpoint, .reads_query = true},
    {ROUTE_LIKE("/lease", ""),             .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .handler = list_leases_endpoint, .reads_query = true},
    {ROUTE_LIKE("/lease", ""),             .methods = "POST",   .rights = LEASE_RIGHTS,         .write = lease_grant_endpoint},
    {ROUTE_LIKE("/lease/", "*"),           .methods = READS,    .rights = LEASE_RIGHTS,         .rest_handler = lease_look_endpoint},
    {ROUTE_LIKE("/lease/", "*"),           .methods = "POST",   .rights = LEASE_RIGHTS,         .write = lease_renew_endpoint},
    {ROUTE_LIKE("/lease/", "*"),           .methods = "DELETE", .rights = LEASE_RIGHTS,         .write = lease_revoke_endpoint},
    {ROUTE_AT("/rollouts"),                .methods = READS,    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, .handler = rollouts_endpoint, .reads_query = true},
    {ROUTE_AT("/rollouts"),                .methods = "DELETE", .rights = GRANTS_RIGHT_WRITE,   .write = rollouts_abort_endpoint, .parameters = &of_rollout, .headers = ROUTE_HEADER_ORIGIN},

    /* /livez refuses no query, because an orchestrator would restart the node. */
    {ROUTE_AT("/livez"),                   .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = probe_livez_endpoint, .reads_query = true},
    {ROUTE_AT("/readyz"),                  .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = probe_readyz_endpoint, .reads_query = true},
    {ROUTE_AT("/leader"),                  .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = probe_leader_endpoint},
    {ROUTE_AT("/status"),                  .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = status_report, .reads_query = true},
    {ROUTE_AT("/status/identity"),         .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = status_identity_endpoint},
    {ROUTE_AT("/status/series"),           .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = timeline_series_report, .reads_query = true},
    {ROUTE_AT("/status/events"),           .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = timeline_events_report},
    {ROUTE_AT("/status/health"),           .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .handler = health_endpoint},
    {ROUTE_AT("/metrics"),                 .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .handler = status_metrics_endpoint, .reads_query = true},
    {ROUTE_AT("/members"),                 .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = members_report},
    {ROUTE_AT("/tiers"),                   .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = tiers_report},
    {ROUTE_AT("/tiers/curve"),             .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = tiers_curve_report},
    {ROUTE_AT("/tiers/cost"),              .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = tiers_cost_report, .reads_query = true},
    {ROUTE_AT("/tiers/top"),               .methods = READS,    .rights = GRANTS_RIGHT_MONITOR, .report = top_report, .reads_query = true},
    {ROUTE_AT("/tiers/usage"),             .methods = READS,    .rights = GRANTS_RIGHT_READ,    .report = list_usage_report, .reads_query = true},
    {ROUTE_AT("/watchers"),                .methods = READS,    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, .report = watchers_report, .reads_query = true},
    {ROUTE_AT("/join"),                    .methods = "POST",   .rights = GRANTS_RIGHT_JOIN,    .write = members_join_endpoint},
    {ROUTE_AT("/observers"),               .methods = "POST",   .rights = GRANTS_RIGHT_JOIN,    .write = members_observers_endpoint},
    {ROUTE_AT("/leave"),                   .methods = "POST",   .rights = GRANTS_RIGHT_JOIN,    .write = members_leave_endpoint},
    {ROUTE_LIKE("/members/", "*"),         .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = member_remove_endpoint, .parameters = &of_member, .rescues = true},
    {ROUTE_LIKE("/members/", "*/replace"), .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = member_replace_endpoint, .parameters = &of_member},
    {ROUTE_LIKE("/members/", "*/promote"), .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = member_promote_endpoint},
    {ROUTE_LIKE("/members/", "*/demote"),  .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = member_demote_endpoint, .parameters = &of_member},
    {ROUTE_AT("/transfer"),                .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = members_transfer_endpoint},
    {ROUTE_AT("/backup"),                  .methods = "GET",    .rights = GRANTS_RIGHT_ADMIN,   .handler = backup_endpoint, .rescues = true, .reads_query = true},
    {ROUTE_AT("/backup/history"),          .methods = "GET",    .rights = GRANTS_RIGHT_ADMIN,   .handler = backup_history_endpoint, .rescues = true, .reads_query = true},
    {ROUTE_AT("/defragment"),              .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = defragment_endpoint, .report = defragment_report, .reads_query = true},
    {ROUTE_AT("/import"),                  .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = import_endpoint},

    {ROUTE_AT("/login"),                   .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = access_login_get_endpoint, .reads_query = true},
    {ROUTE_AT("/login"),                   .methods = "POST",   .rights = ROUTE_RIGHTS_PUBLIC,  .write = access_login_endpoint},
    {ROUTE_AT("/logout"),                  .methods = "POST",   .rights = ROUTE_RIGHTS_PUBLIC,  .write = access_logout_endpoint},
    {ROUTE_AT("/whoami"),                  .methods = READS,    .rights = GRANTS_RIGHT_SELF | GRANTS_RIGHT_READ | GRANTS_RIGHT_MONITOR,
                                                                                                .handler = access_whoami_endpoint, .rescues = true},
    {ROUTE_AT("/whoami/password"),         .methods = "PUT",    .rights = GRANTS_RIGHT_SELF,    .write = access_own_password_endpoint},
    {ROUTE_AT("/auth"),                    .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .handler = access_auth_get_endpoint},
    {ROUTE_AT("/auth"),                    .methods = "PUT",    .rights = GRANTS_RIGHT_ADMIN,   .write = access_auth_put_endpoint},
    {ROUTE_LIKE("/users", ""),             .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .handler = access_users_endpoint},
    {ROUTE_LIKE("/users/", "*"),           .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .rest_handler = access_user_get_endpoint},
    {ROUTE_LIKE("/users/", "*"),           .methods = "PUT",    .rights = GRANTS_RIGHT_ADMIN,   .write = access_user_put_endpoint, .headers = ROUTE_HEADER_IF_MATCH | ROUTE_HEADER_IF_NONE_MATCH},
    {ROUTE_LIKE("/users/", "*"),           .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = access_user_remove_endpoint},
    {ROUTE_LIKE("/users/", "*/roles/*"),   .methods = "PUT",    .rights = GRANTS_RIGHT_ADMIN,   .write = access_user_grant_endpoint},
    {ROUTE_LIKE("/users/", "*/roles/*"),   .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = access_user_revoke_endpoint},
    {ROUTE_LIKE("/users/", "*/tokens"),    .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = access_token_add_endpoint},
    {ROUTE_LIKE("/users/", "*/tokens/*"),  .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = access_token_remove_endpoint},
    {ROUTE_LIKE("/roles", ""),             .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .handler = access_roles_endpoint},
    {ROUTE_LIKE("/roles/", "*"),           .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .rest_handler = access_role_get_endpoint},
    {ROUTE_LIKE("/roles/", "*"),           .methods = "PUT",    .rights = GRANTS_RIGHT_ADMIN,   .write = access_role_put_endpoint, .headers = ROUTE_HEADER_IF_NONE_MATCH},
    {ROUTE_LIKE("/roles/", "*"),           .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = access_role_remove_endpoint},
    {ROUTE_LIKE("/roles/", "*/grant"),     .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = access_role_grant_endpoint},
    {ROUTE_LIKE("/roles/", "*/revoke"),    .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = access_role_revoke_endpoint},
    {ROUTE_LIKE("/roles/", "*/trust"),     .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = access_role_trust_endpoint},
    {ROUTE_LIKE("/roles/", "*/distrust"),  .methods = "POST",   .rights = GRANTS_RIGHT_ADMIN,   .write = access_role_distrust_endpoint},
    {ROUTE_LIKE("/issuers", ""),           .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .handler = access_issuers_endpoint},
    {ROUTE_LIKE("/issuers/", "*"),         .methods = READS,    .rights = GRANTS_RIGHT_ADMIN,   .rest_handler = access_issuer_get_endpoint},
    {ROUTE_LIKE("/issuers/", "*"),         .methods = "PUT",    .rights = GRANTS_RIGHT_ADMIN,   .write = access_issuer_put_endpoint},
    {ROUTE_LIKE("/issuers/", "*"),         .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN,   .write = access_issuer_remove_endpoint},
    {ROUTE_LIKE("/rules", ""),             .methods = READS,    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, .handler = rules_endpoint, .reads_query = true},
    {ROUTE_BELOW("/rules/"),               .methods = READS,    .rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, .rest_handler = rule_get_endpoint, .headers = ROUTE_HEADER_ETAGS},
    {ROUTE_BELOW("/rules/"),               .methods = "PUT",    .rights = GRANTS_RIGHT_ADMIN | GRANTS_RIGHT_SCHEMA, .write = rule_put_endpoint, .parameters = &of_dry_run, .headers = ROUTE_HEADER_ETAGS},
    {ROUTE_BELOW("/rules/"),               .methods = "DELETE", .rights = GRANTS_RIGHT_ADMIN | GRANTS_RIGHT_SCHEMA, .write = rule_remove_endpoint, .parameters = &of_dry_run, .headers = ROUTE_HEADER_ETAGS},

    {ROUTE_AT("/openapi.json"),            .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = openapi_endpoint},
    /* The console's query is for its script: an identity provider returns a sign-in there. */
    {ROUTE_AT("/"),                        .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = console_entry_endpoint, .reads_query = true, .passes_on = true},
    {ROUTE_AT("/ui"),                      .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .handler = console_entry_endpoint, .reads_query = true, .passes_on = true},
    {ROUTE_BELOW("/ui/"),                  .methods = READS,    .rights = ROUTE_RIGHTS_PUBLIC,  .rest_handler = console_endpoint, .reads_query = true, .passes_on = true},
};
/* clang-format on */

/* Responds with 405, and lists the methods that the path supports in the Allow header. */
static void method_refuse(h2o_req_t *req, struct loop *loop, h2o_iovec_t path)
{
    static const char *const methods[] = {"GET", "HEAD", "PUT", "PATCH", "POST", "DELETE"};
    char *allow = h2o_mem_alloc_pool(&req->pool, sizeof("GET, HEAD, PUT, PATCH, POST, DELETE"));
    char *end = allow;

    *end = '\0';
    for (size_t i = 0; i < COUNT(methods); i++) {
        const h2o_iovec_t method = h2o_iovec_init(methods[i], strlen(methods[i]));
        if (route_takes(route_find(&api_native_routes, method, path.base, path.len), method)) {
            end = stpcpy(stpcpy(end, end > allow ? ", " : ""), methods[i]);
        }
    }
    respond_not_allowed(req, loop, allow);
}

static bool target_has(const h2o_req_t *req, const char *text)
{
    return h2o_strstr(req->path.base, req->path.len, text, strlen(text)) != SIZE_MAX;
}

/* Whether the request goes to the handler route->write. A route such as /defragment also has the
 * handler route->report, which answers on behalf of a cluster member that the client chooses.
 * Requests with the query parameter `node` or `ticket` go to route->report instead. */
static bool is_write(const h2o_req_t *req, const struct route *route)
{
    return route->write != NULL &&
           (route->report == NULL || !(target_has(req, "node=") || target_has(req, "ticket=")));
}

static void handle(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path)
{
    if (is_write(req, route)) {
        write_dispatch(req, loop, route, path);
    } else if (route->headers != ROUTE_HEADER_ETAGS && !preferences_match_holds(req, 0)) {
        respond_error(req, loop, 412, "changed", "only one key has an ETag for If-Match",
                      RESPOND_OUTCOME_NONE);
    } else if (route->report != NULL && route->handler == NULL) {
        /* Clients reach route->report only if the route has no plain `handler`. A route with both
         * (/watch) uses `report` only for requests from other members. */
        report_begin(req, loop, route);
    } else if (route->reads_query || query_read_none(req, loop)) {
        route_call(req, loop, route, path);
    }
}

static void dispatch(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path)
{
    if (!route_takes(route, req->method)) {
        method_refuse(req, loop, path);
    } else if (route->times != NULL && when_may_occur(req, route)) {
        when_resolve(req, loop, route, handle);
    } else {
        handle(req, loop, route, path);
    }
}

static void unknown(h2o_req_t *req, struct loop *loop)
{
    if (h2o_strstr(req->path.base, req->path.len, H2O_STRLIT("/users/")) == 0 ||
        h2o_strstr(req->path.base, req->path.len, H2O_STRLIT("/roles/")) == 0) {
        respond_error(req, loop, 404, "no_such_path",
                      "below a user there are roles/ROLE and tokens, and below a role grant, "
                      "revoke, trust and distrust; write a / in a name as %2F",
                      RESPOND_OUTCOME_NONE);
    } else {
        respond_no_such_path(req, loop);
    }
}

const struct route_table api_native_routes = {
    .rows = rows, .n = COUNT(rows), .by_method = true, .dispatch = dispatch, .unknown = unknown};

/* ---- Choosing between the native, Consul and etcd APIs ---- */

static const struct route_table *table_of(const char *path, size_t length)
{
    if (length > 1 && path[1] == 'k') { /* Fast path for /key, which gets most requests */
        return &api_native_routes;
    }
    return consul_has_path(path, length) ? &consul_routes
           : etcd_has_path(path, length) ? &etcd_rights
                                         : &api_native_routes;
}

/* Sends the error in Consul's or etcd's format, if the request belongs to one of these APIs.
 * Returns false if nothing was sent. */
static bool error_answer(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message)
{
    /* 421 (host name not allowed) keeps the native format, because only browsers get it. The other
     * APIs would turn it into a status of their own. */
    return status != 421 && (consul_answer_error(req, loop, status, code, message) ||
                             etcd_answer_error(req, loop, status, code, message));
}

const struct http_api api_routes = {
    .table_of = table_of, .answer_error = error_answer, .open_page = status_open_page};

static bool probe_admit(h2o_req_t *req, struct loop *loop, h2o_iovec_t path)
{
    static const char *const probes[] = {"/readyz", "/status", "/metrics"};

    if (probe_checks_is_livez(path.base, path.len)) {
        return true;
    }
    for (size_t i = 0; i < sizeof(probes) / sizeof(probes[0]); i++) {
        if (h2o_memis(path.base, path.len, probes[i], strlen(probes[i]))) {
            return true;
        }
    }
    respond_unavailable(req, loop, "no_leader",
                        replica_obstacle_sentence(REPLICA_OBSTACLE_WRONG_DATA),
                        RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

const struct http_api api_probes = {.table_of = table_of,
                                    .admit = probe_admit,
                                    .answer_error = error_answer,
                                    .open_page = status_open_page};
