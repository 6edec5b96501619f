/* See routes.h. */
#include "api/routes.h"

#include "api/access/access.h"
#include "api/consul/consul.h"
#include "api/consul/rights.h"
#include "api/etcd/etcd.h"
#include "api/etcd/rights.h"
#include "api/native/history.h"
#include "api/native/key_wait.h"
#include "api/native/keys.h"
#include "api/native/lease.h"
#include "api/native/list.h"
#include "api/native/lock.h"
#include "api/native/txn.h"
#include "api/native/value_answer.h"
#include "api/native/watch.h"
#include "api/ops/backup.h"
#include "api/ops/members.h"
#include "api/ops/status.h"
#include "api/ops/tiers.h"
#include "api/rights.h"
#include "http/api.h"
#include "http/preferences.h"
#include "http/respond.h"

#include <string.h>

struct route {
    const char *path;
    const char *allow; /* Methods, for the Allow header */
    void (*endpoint)(h2o_req_t *req, struct loop *loop);
};

static const struct route routes[] = {
    {"/backup", "GET", backup_endpoint},
    {"/join", "POST", join_endpoint},
    {"/observers", "POST", observers_endpoint},
    {"/members", "GET, HEAD", members_endpoint},
    {"/status", "GET, HEAD", status_endpoint},
    {"/watch", "GET, HEAD", watch_endpoint},
    {"/txn", "POST", txn_endpoint},
    {"/metrics", "GET, HEAD", metrics_endpoint},
    {"/livez", "GET, HEAD", livez_endpoint},
    {"/readyz", "GET, HEAD", readyz_endpoint},
    {"/leader", "GET, HEAD", leader_endpoint},
    {"/transfer", "POST", transfer_endpoint},
    {"/auth", "GET, HEAD, PUT", auth_endpoint},
    {"/login", "POST", login_endpoint},
    {"/whoami", "GET, HEAD", whoami_endpoint},
    {"/whoami/password", "PUT", own_password_endpoint},
    {"/tiers", "GET, HEAD", tiers_endpoint},
    {"/tiers/curve", "GET, HEAD", tiers_curve_endpoint},
    {"/tiers/cost", "GET, HEAD", tiers_cost_endpoint},
};

static const struct route_rights *rights_of(const char *path, size_t length)
{
    if (length > 1 && path[1] == 'k') { /* Most requests */
        return &native_rights;
    }
    return consul_has_path(path, length) ? &consul_rights
           : etcd_has_path(path, length) ? &etcd_rights
                                         : &native_rights;
}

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
    return gate_method_is_in(req->method, "PUT") && length > n && is_within(path, length, folder) &&
           memchr(path + n, '/', length - n) == NULL;
}

/* Only keys have an ETag, and only users and roles take a star besides. A client may rely on its
 * condition, so no route ignores one. False: the request was answered. */
static bool conditions_admit(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    if (gate_method_is_in(req->method, "GET, HEAD")) {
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

/* The paths of the native API, but for that of one key. */
static void other_answer(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    if (length == 4 && memcmp(path, "/key", 4) == 0 && list_is_asked(req)) {
        list_endpoint(req, loop);
        return;
    }
    if (is_within(path, length, "/key")) {
        key_endpoint(req, loop, path + 4, length - 4);
        return;
    }
    if (length >= 9 && memcmp(path, "/history/", 9) == 0) {
        if (gate_method_is_in(req->method, "GET, HEAD")) {
            history_endpoint(req, loop, path + 9, length - 9);
        } else {
            respond_not_allowed(req, loop, "GET, HEAD");
        }
        return;
    }
    if (is_within(path, length, "/lease")) {
        lease_endpoint(req, loop, path + 6, length - 6);
        return;
    }
    if (length >= 6 && memcmp(path, "/lock/", 6) == 0) {
        lock_endpoint(req, loop, path + 6, length - 6);
        return;
    }
    if (length > 9 && memcmp(path, "/members/", 9) == 0) {
        member_endpoint(req, loop, path + 9, length - 9);
        return;
    }
    if (is_within(path, length, "/users")) {
        users_endpoint(req, loop, path + 6, length - 6);
        return;
    }
    if (is_within(path, length, "/roles")) {
        roles_endpoint(req, loop, path + 6, length - 6);
        return;
    }
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        if (!h2o_memis(path, length, routes[i].path, strlen(routes[i].path))) {
            continue;
        }
        if (gate_method_is_in(req->method, routes[i].allow)) {
            routes[i].endpoint(req, loop);
        } else {
            respond_not_allowed(req, loop, routes[i].allow);
        }
        return;
    }
    native_unknown(req, loop);
}

static void path_answer(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    if (consul_has_path(path, length)) {
        consul_endpoint(req, loop, path, length);
        return;
    }
    if (etcd_has_path(path, length)) {
        etcd_endpoint(req, loop, path, length);
        return;
    }
    if (length > 5 && memcmp(path, "/key/", 5) == 0) {
        if (key_wait_is_asked(req)) {
            key_wait_endpoint(req, loop, path + 5, length - 5);
        } else {
            key_endpoint(req, loop, path + 4, length - 4);
        }
    } else if (conditions_admit(req, loop, path, length)) {
        other_answer(req, loop, path, length);
    }
}

static bool error_answer(h2o_req_t *req, struct loop *loop, int status, const char *code,
                         const char *message)
{
    /* Only browsers get 421. The other APIs would turn it into a status of their own. */
    return status != 421 && (consul_answer_error(req, loop, status, code, message) ||
                             etcd_answer_error(req, loop, status, code, message));
}

const struct http_api api_routes = {.rights = rights_of,
                                    .answer = path_answer,
                                    .answer_read = value_answer,
                                    .answer_error = error_answer};

static void probe_answer(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    static const char *const probes[] = {"/livez", "/readyz", "/status", "/metrics"};
    for (size_t i = 0; i < sizeof(probes) / sizeof(probes[0]); i++) {
        if (h2o_memis(path, length, probes[i], strlen(probes[i]))) {
            path_answer(req, loop, path, length);
            return;
        }
    }
    respond_unavailable(req, loop, "no_leader",
                        replica_obstacle_sentence(REPLICA_OBSTACLE_WRONG_DATA),
                        OUTCOME_NOT_APPLIED);
}

const struct http_api api_probes = {.rights = rights_of,
                                    .answer = probe_answer,
                                    .answer_read = value_answer,
                                    .answer_error = error_answer};
