/* Each route of Consul's API needs its right, and tokens are taken and refused as by Consul. */
#include "api/consul/consul.h"
#include "lib/catalog.h"
#include "lib/expect.h"
#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct rights rights;

/* ---- What probes find ---- */

static void key_put(struct rights *own, struct rights_probe *probe)
{
    expect(AT_CONSUL, "PUT /v1/kv/app/k secret", 200, "=true");
}

/* A session of the administrator holds the key "lock". `own` is the probe's path or body, with %s for its id. */
static void session_make(struct rights *own, struct rights_probe *probe)
{
    static char *session, text[256];
    expect(AT_CONSUL, "DELETE /v1/kv/lock", 200, "=true");
    free(session);
    session = consul_session_new("{'Name':'held','LockDelay':0}");
    consul_expect_lock("lock", "acquire", session, "", "true");
    const char *pattern = probe->own, *mark = strstr(pattern, "%s");
    snprintf(text, sizeof(text), "%.*s%s%s", (int)(mark - pattern), pattern, session, mark + 2);
    *(*pattern == '/' ? &probe->path : &probe->body) = text;
}

static void services_register(struct rights *own, struct rights_probe *probe)
{
    catalog_register(
        "{'ID':'w1','Name':'Web','Check':{'CheckID':'c1','TTL':'1h','Status':'passing'}}");
    catalog_put("/v1/agent/check/pass/c1", "");
    catalog_put("/v1/catalog/register",
                "{'Node':'far','Address':'10.0.0.1','Service':{'ID':'w2','Service':'Web'}}");
}

static void maintenance_end(struct rights *own)
{
    catalog_put("/v1/agent/maintenance?enable=false", "");
    catalog_put("/v1/agent/service/maintenance/w1?enable=false", "");
    catalog_put("/v1/catalog/deregister", "{'Node':'127.0.0.1','CheckID':'c2'}");
}

/* ---- Probes ---- */

/* clang-format off */
#define READ        {GRANTS_RIGHT_READ, .key = "app/k"}
#define WRITE       {GRANTS_RIGHT_WRITE, .key = "app/k"}
#define LOCK        {GRANTS_RIGHT_LOCK, .key = "lock"}
#define TREE(right) {right, .prefix = "app/"}
#define SOMEWHERE   {.rights = GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK}
#define ANY_ON_KEYS {.rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK}

#define TXN(verb, ...) \
    {"PUT", "/v1/txn", "[{'KV':{'Verb':'" verb "','Key':'app/k','Index':1}}]", .prepare = key_put, __VA_ARGS__}
#define WITH_SESSION(method, path, ...) \
    {method, path, .own = path, .prepare = session_make, __VA_ARGS__}
#define CHANGES_WEB(path, body) \
    {"PUT", path, body, .needs = {{GRANTS_RIGHT_WRITE, .service = "web"}}, .prepare = services_register}
#define MAINTAINS_WEB(path, body) \
    {"PUT", path, body, .needs = {{GRANTS_RIGHT_WRITE, .service = "web"}}, .prepare = services_register, \
     .undo = maintenance_end}
#define SHOWS_WEB(path, text) \
    {"GET", path, .needs = {{GRANTS_RIGHT_READ, .service = "web"}}, .shows = (text), .filters = true, \
     .prepare = services_register}

static const struct rights_probe probes[] = {
    {"GET", "/v1/kv/app/k?raw", .needs = {READ}, .shows = "secret", .prepare = key_put},
    {"GET", "/v1/kv/app/k?index=1", .needs = {READ, {GRANTS_RIGHT_WATCH, .key = "app/k"}}},
    {"GET", "/v1/kv/app/absent", .needs = {{GRANTS_RIGHT_READ, .key = "app/absent"}}, .status = 404},
    {"GET", "/v1/kv/app/?recurse", .needs = {READ}, .shows = "app/k", .filters = true},
    {"GET", "/v1/kv/app/?recurse&index=1", .needs = {READ, {GRANTS_RIGHT_WATCH, .key = "app/k"}}, .shows = "app/k",
     .filters = true},
    {"GET", "/v1/kv?keys&separator=/", .needs = {READ}, .shows = "app/", .filters = true},
    {"PUT", "/v1/kv/app/k", "new", .needs = {WRITE}, .prepare = key_put},
    {"PUT", "/v1/kv/app/k?cas=0", "new", .needs = {READ, WRITE}},
    {"DELETE", "/v1/kv/app/k?cas=1", .needs = {READ, WRITE}},
    {"DELETE", "/v1/kv/app/k", .needs = {WRITE}, .prepare = key_put},
    {"DELETE", "/v1/kv/app/?recurse", .needs = {TREE(GRANTS_RIGHT_WRITE)}, .prepare = key_put},
    WITH_SESSION("PUT", "/v1/kv/lock?acquire=%s", .body = "new", .needs = {LOCK}, .shows = "true"),
    WITH_SESSION("PUT", "/v1/kv/lock?release=%s", .needs = {LOCK}, .shows = "true"),

    TXN("set", .needs = {WRITE}),
    TXN("cas", .needs = {READ, WRITE}, .status = 409),
    TXN("get", .needs = {READ}),
    TXN("get-or-empty", .needs = {READ}),
    TXN("get-tree", .needs = {READ}, .shows = "app/k", .filters = true),
    TXN("check-index", .needs = {READ}, .status = 409),
    TXN("check-session", .needs = {READ}),
    TXN("check-not-exists", .needs = {READ}, .status = 409),
    TXN("delete", .needs = {WRITE}),
    TXN("delete-cas", .needs = {READ, WRITE}, .status = 409),
    TXN("delete-tree", .needs = {{GRANTS_RIGHT_WRITE, .prefix = "app/k"}}),
    {"PUT", "/v1/txn", .own = "[{'KV':{'Verb':'lock','Key':'lock','Session':'%s'}}]", .needs = {LOCK},
     .prepare = session_make},
    {"PUT", "/v1/txn", .own = "[{'KV':{'Verb':'unlock','Key':'lock','Session':'%s'}}]", .needs = {LOCK},
     .prepare = session_make},

    {"PUT", "/v1/session/create", .needs = {SOMEWHERE}},
    WITH_SESSION("PUT", "/v1/session/renew/%s", .needs = {{GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK, .key = "lock"}}),
    WITH_SESSION("PUT", "/v1/session/destroy/%s", .needs = {{GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK, .key = "lock"}}),
    WITH_SESSION("GET", "/v1/session/info/%s", .needs = {ANY_ON_KEYS}, .shows = "held"),
    {"GET", "/v1/session/list", .needs = {ANY_ON_KEYS}},
    {"GET", "/v1/session/node/n", .needs = {ANY_ON_KEYS}},

    CHANGES_WEB("/v1/agent/check/pass/c1", NULL),
    CHANGES_WEB("/v1/agent/check/warn/c1", NULL),
    CHANGES_WEB("/v1/agent/check/fail/c1", NULL),
    CHANGES_WEB("/v1/agent/check/update/c1", "{'Status':'warning'}"),
    CHANGES_WEB("/v1/agent/check/deregister/c1", NULL),
    CHANGES_WEB("/v1/agent/service/register", "{'ID':'w1','Name':'Web'}"),
    CHANGES_WEB("/v1/agent/service/deregister/w1", NULL),
    CHANGES_WEB("/v1/catalog/register", "{'Node':'far','Address':'10.0.0.2'}"),
    CHANGES_WEB("/v1/catalog/deregister", "{'Node':'far','ServiceID':'w2'}"),
    CHANGES_WEB("/v1/catalog/deregister", "{'Node':'far'}"),
    MAINTAINS_WEB("/v1/agent/check/register", "{'Name':'c2','ServiceID':'w1','TTL':'1h'}"),
    MAINTAINS_WEB("/v1/agent/check/register", "{'Name':'c2','TTL':'1h'}"),
    MAINTAINS_WEB("/v1/agent/service/maintenance/w1?enable=true", NULL),
    MAINTAINS_WEB("/v1/agent/maintenance?enable=true", NULL),

    SHOWS_WEB("/v1/agent/service/w1", "Web"),
    SHOWS_WEB("/v1/agent/services", "w1"),
    SHOWS_WEB("/v1/agent/checks", "c1"),
    SHOWS_WEB("/v1/agent/health/service/id/w1", "passing"),
    SHOWS_WEB("/v1/agent/health/service/name/web?format=text", "passing"),
    SHOWS_WEB("/v1/catalog/nodes", "far"),
    SHOWS_WEB("/v1/catalog/node/far", "10.0.0.1"),
    SHOWS_WEB("/v1/catalog/node-services/far", "10.0.0.1"),
    SHOWS_WEB("/v1/catalog/services", "Web"),
    SHOWS_WEB("/v1/catalog/service/WEB", "w2"),
    SHOWS_WEB("/v1/health/service/web", "w2"),
    SHOWS_WEB("/v1/health/checks/web", "c1"),
    SHOWS_WEB("/v1/health/node/127.0.0.1", "c1"),
    SHOWS_WEB("/v1/health/state/any", "c1"),

    {"GET", "/v1/agent/self", .needs = {{.rights = GRANTS_RIGHT_SELF}}, .shows = "Datacenter"},
    {"GET", "/v1/agent/self", .needs = {{.rights = GRANTS_RIGHT_MONITOR}}, .shows = "commit_index", .filters = true},
    {"GET", "/v1/agent/host", .needs = {{.rights = GRANTS_RIGHT_MONITOR}}, .shows = "hostname"},
    {"GET", "/v1/agent/members", .needs = {{.rights = GRANTS_RIGHT_MONITOR}}},
    {"GET", "/v1/acl/token/self", .needs = {{.rights = GRANTS_RIGHT_SELF}}, .shows = "\"Description\":\"probe\""},
    {.path = "/v1/status/leader"},
    {.path = "/v1/status/peers"},
    {.path = "/v1/catalog/datacenters"},
};
/* clang-format on */

static int start(void **state)
{
    consul_cluster = cluster_start(1, NULL);
    consul_wait_open();
    expect(AT_CONSUL, "GET /v1/acl/token/self?token=x", 401, "=ACL support disabled");
    rights_open(&rights, consul_address());
    return 0;
}

static int stop(void **state)
{
    cluster_stop(consul_cluster);
    return 0;
}

TEST_GROUP(start, stop)

TEST(each_route_needs_its_right)
{
    const struct rights_api api = {.table = &consul_routes,
                                   .address = consul_address(),
                                   .token_field = "X-Consul-Token: ",
                                   .allowed = 200,
                                   .missing = 403,
                                   .wrong = 403,
                                   .denied = 403};
    consul_token = rights.root;
    rights_prove(&rights, &api, probes, sizeof(probes) / sizeof(probes[0]));
}

/* ---- Tokens ---- */

TEST(refusals_are_in_the_words_of_consul)
{
    consul_token = NULL;
    catalog_put_gets("/v1/kv/a", "", 403, "Permission denied: anonymous token");
    consul_token = "unknown";
    expect(AT_CONSUL, "PUT /v1/kv/a ", 403, "=ACL not found");
    consul_token = rights_user(&rights, "ann", "{'grants':[{'key':'b','allow':['write']}]}");
    expect(AT_CONSUL, "PUT /v1/kv/a ", 403,
           "=Permission denied: ann lacks the right write for this");
}

TEST(wrong_passwords_end_in_429)
{
    long status = 403;
    for (int i = 0; i < 200 && status == 403; i++) {
        status = ask(AT(consul_address(), .from = "127.0.0.9"),
                     "GET /v1/kv/a\nAuthorization: Basic YW5uOnd5");
    }
    assert_int_equal(status, 429);
}

TEST(a_token_may_stand_in_the_query_and_never_comes_back)
{
    const char *token =
        rights_user(&rights, "ann", "{'grants':[{'key':'b','allow':['read','write']}]}");
    char path[256];
    consul_token = "the query counts first";
    expect(AT_CONSUL, "PUT /v1/kv/b?token=%s ", 200, "=true", token);
    snprintf(path, sizeof(path), "/v1/kv/b?token=%s&recurse&cas=1", token);
    expect(AT_CONSUL, "DELETE %s", 403, "=Permission denied: ann lacks the right write for this",
           path);
    rights_user(&rights, "ann", "{'grants':[{'prefix':'b','allow':['read','write']}]}");
    expect(AT_CONSUL, "DELETE %s", 400, "=Conflicting flags: cas=1&recurse", path);

    consul_token = token;
    EXPECT_PICK("/v1/acl/token/self?token=", "Roles.Name", "ann");
    assert_null(strstr(catalog_pick("/v1/acl/token/self", ""), token));
    assert_int_equal(cluster_logged(consul_cluster, 0, token), 0);
}

TEST(other_paths_answer_everybody_alike)
{
    consul_token = NULL;
    expect(AT_CONSUL, "GET /v1/event/list", 404, "=");
    expect(AT_CONSUL, "GET /v1/session/other", 404, "=");
    catalog_put_gets("/v1/acl/token", "{}", 400, "/users and /roles");
}
