/* The right that each native route needs: see http/gate.h. The other APIs have tables of their own. */
#include "api/rights.h"

#include "http/respond.h"

#define ON_KEYS(methods, path, rights)    ROUTE_RIGHT(methods, path, rights, GRANT_KEYS)
#define ON_CLUSTER(methods, path, rights) ROUTE_RIGHT(methods, path, rights, GRANT_KEYS)

static const struct route_right rows[] = {
    ON_KEYS("GET, HEAD", "/key/*", RIGHT_READ),
    ON_KEYS(NULL, "/key/*", RIGHT_WRITE),
    ON_KEYS("GET, HEAD", "/key", RIGHT_READ),
    ON_KEYS(NULL, "/key", RIGHT_WRITE),
    ON_KEYS(NULL, "/txn", RIGHT_READ | RIGHT_WRITE | RIGHT_LOCK),
    ON_KEYS(NULL, "/watch", RIGHT_WATCH),
    ON_KEYS(NULL, "/history/*", RIGHT_READ),
    ON_KEYS(NULL, "/lock/*", RIGHT_LOCK),
    ON_KEYS(NULL, "/lease", RIGHT_WRITE | RIGHT_LOCK),
    ON_KEYS(NULL, "/lease/*", RIGHT_WRITE | RIGHT_LOCK),
    ON_CLUSTER(NULL, "/livez", RIGHTS_PUBLIC),
    ON_CLUSTER(NULL, "/readyz", RIGHTS_PUBLIC),
    ON_CLUSTER(NULL, "/leader", RIGHTS_PUBLIC),
    ON_CLUSTER(NULL, "/status", RIGHT_MONITOR),
    ON_CLUSTER(NULL, "/metrics", RIGHT_MONITOR),
    ON_CLUSTER(NULL, "/members", RIGHT_MONITOR),
    ON_CLUSTER(NULL, "/tiers", RIGHT_MONITOR),
    ON_CLUSTER(NULL, "/tiers/curve", RIGHT_MONITOR),
    ON_CLUSTER(NULL, "/tiers/cost", RIGHT_MONITOR),
    ON_CLUSTER(NULL, "/join", RIGHT_JOIN),
    ON_CLUSTER(NULL, "/observers", RIGHT_JOIN),
    ON_CLUSTER(NULL, "/members/*", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/transfer", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/backup", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/login", RIGHTS_PUBLIC),
    ON_CLUSTER(NULL, "/whoami", RIGHT_SELF),
    ON_CLUSTER(NULL, "/whoami/password", RIGHT_SELF),
    ON_CLUSTER(NULL, "/auth", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/users", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/users/*", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/roles", RIGHT_ADMIN),
    ON_CLUSTER(NULL, "/roles/*", RIGHT_ADMIN),
};

void native_unknown(h2o_req_t *req, struct loop *loop)
{
    respond_error(req, loop, 404, "no_such_path", "there is nothing at this path", OUTCOME_NONE);
}

const struct route_rights native_rights = {
    .rows = rows, .n = sizeof(rows) / sizeof(rows[0]), .unknown = native_unknown};
