/* Each native route needs its right, on both ports that serve it. */
#include "api/routes.h"
#include "lib/expect.h"
#include "lib/port.h"
#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct cluster *cluster;
static struct rights rights;
static char consul_address[32];

/* ---- What probes need ---- */

static void key_set(struct rights *root, struct rights_probe *probe)
{
    rights_do(root, "PUT", "/key/a/k", "secret");
}

static void document_set(struct rights *root, struct rights_probe *probe)
{
    rights_do(root, "PUT", "/key/a/k", "{'a':'secret'}");
}

/* Appends a revision at which the key exists. */
static void revision_append(struct rights *root, struct rights_probe *probe)
{
    static char path[128];
    expect(AT(root->address, .token = root->root), "PUT /key/a/k secret", 200, "");
    snprintf(path, sizeof(path), "%s%lu", probe->path,
             strtoul(strchr(answer.body, ':') + 1, NULL, 10));
    probe->path = path;
}

/* The lease 7 has the key a/leased. */
static void lease_set(struct rights *root, struct rights_probe *probe)
{
    ask(AT(root->address, .token = root->root), "POST /lease {'ttl':100,'lease':7}");
    rights_do(root, "POST", "/lease/7", NULL);
    rights_do(root, "PUT", "/key/a/leased?lease=7", "1");
}

static void lease_end(struct rights *root)
{
    ask(AT(root->address, .token = root->root), "DELETE /lease/7");
}

static void lock_set(struct rights *root, struct rights_probe *probe)
{
    lease_set(root, probe);
    rights_do(root, "POST", "/lock/a/lock", "{'lease':7}");
}

/* Lets the lock be taken again. */
static void lock_free(struct rights *root)
{
    rights_do(root, "DELETE", "/key/a/lock", NULL);
}

/* The node joins again as what it is. */
static void join_set(struct rights *root, struct rights_probe *probe)
{
    static char body[256];
    snprintf(body, sizeof(body), "{'id':'n0','httpAddr':'%s','raftAddr':'%s'}", root->address,
             cluster_raft_address(cluster, 0));
    probe->body = body;
}

/* ---- The probes ---- */

#define KEY(rights_, name)                                                                         \
    {                                                                                              \
        .rights = (rights_), .key = (name)                                                         \
    }
#define PREFIX(rights_, name)                                                                      \
    {                                                                                              \
        .rights = (rights_), .prefix = (name)                                                      \
    }
#define READ                KEY(GRANTS_RIGHT_READ, "a/k")
#define WRITE               KEY(GRANTS_RIGHT_WRITE, "a/k")
#define LEASED              KEY(GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK, "a/leased")
#define SHOWS               .shows = "secret", .prepare = key_set
#define LEASE               .prepare = lease_set, .undo = lease_end
#define STREAM              .field = "Accept: text/event-stream"
#define ADMIN               .needs = {{.rights = GRANTS_RIGHT_ADMIN}}
#define MONITOR             .needs = {{.rights = GRANTS_RIGHT_MONITOR}}
#define ASK(method_, path_) .method = (method_), .path = (path_)
#define TXN(body_)          ASK("POST", "/txn"), .body = (body_)

/* One for each row at least. */
static const struct rights_probe routes[] = {
    {.path = "/key/a/k", .needs = {READ}, SHOWS},
    {ASK("PUT", "/key/a/k"), .body = "1", .needs = {WRITE}},
    {.path = "/key?prefix=a/", .needs = {PREFIX(GRANTS_RIGHT_READ, "a/")}, .filters = true, SHOWS},
    {ASK("DELETE", "/key?prefix=a/"), .needs = {PREFIX(GRANTS_RIGHT_WRITE, "a/")},
     .prepare = key_set},
    {TXN("{'then':[{'get':'a/k'}]}"), .needs = {READ}, SHOWS},
    {ASK("POST", "/check/schemas"), .body = "{'keys':[{'key':'a/k','value':'1'}]}",
     .needs = {KEY(GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE, "a/k")}},
    {ASK("POST", "/check/quotas"), .body = "{'keys':[{'key':'a/k','size':1}]}", .needs = {READ}},
    {ASK("POST", "/undo?prefix=a/&since=0&dry_run&values"),
     .needs = {PREFIX(GRANTS_RIGHT_READ, "a/")}, .filters = true, SHOWS},
    {.path = "/watch?key=a/k&after=0", .needs = {KEY(GRANTS_RIGHT_WATCH, "a/k")}, SHOWS},
    {ASK("POST", "/watch?after=0"), .body = "prefix=a/",
     .needs = {PREFIX(GRANTS_RIGHT_WATCH, "a/")}, SHOWS},
    {.path = "/revision?at=0s", .needs = {{.rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WATCH}}},
    {.path = "/history/a/k", .needs = {READ}, SHOWS},
    {.path = "/history?prefix=a/", .needs = {READ}, .filters = true, SHOWS},
    {ASK("POST", "/lock/a/lock"), .body = "{'ttl':3600}",
     .needs = {KEY(GRANTS_RIGHT_LOCK, "a/lock")}, .undo = lock_free},
    {ASK("GET", "/lock?prefix=a/"), .needs = {KEY(GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK, "a/lock")},
     .filters = true, .shows = "a/lock", .prepare = lock_set, .undo = lease_end},
    {.path = "/lease", .needs = {{.rights = GRANTS_RIGHT_ADMIN}}},
    {ASK("POST", "/lease"), .body = "{'ttl':3600}",
     .needs = {{.rights = GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK}}},
    {ASK("DELETE", "/lease/7"), .needs = {LEASED}, LEASE},
    {.path = "/rollouts", .needs = {{.rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE}}},
    {ASK("DELETE", "/rollouts?prefix=a/&lease=7"), .needs = {{.rights = GRANTS_RIGHT_WRITE}},
     .status = 412},
    {.path = "/", .status = 404},
    {.path = "/ui", .status = 404},
    {.path = "/ui/"},
    {.path = "/openapi.json"},
    {.path = "/livez"},
    {.path = "/readyz"},
    {.path = "/leader"},
    {.path = "/status/identity"},
    {.path = "/status", MONITOR},
    {.path = "/metrics", MONITOR},
    {.path = "/members", MONITOR},
    {.path = "/tiers", MONITOR},
    {.path = "/status/series", MONITOR},
    {.path = "/status/events", MONITOR},
    {.path = "/status/health", MONITOR},
    {.path = "/tiers/top", MONITOR},
    {.path = "/tiers/curve", MONITOR},
    {.path = "/tiers/cost?quantile=7", MONITOR, .status = 400},
    {.path = "/watchers?prefix=a/", .needs = {PREFIX(GRANTS_RIGHT_WRITE, "a/")}},
    {.path = "/tiers/usage?prefix=a/", .needs = {PREFIX(GRANTS_RIGHT_READ, "a/")}},
    {ASK("POST", "/join"), .needs = {{.rights = GRANTS_RIGHT_JOIN}}, .prepare = join_set},
    {ASK("POST", "/observers"), .needs = {{.rights = GRANTS_RIGHT_JOIN}}, .prepare = join_set},
    {ASK("POST", "/leave"),
     .body = "{'id':'nobody','httpAddr':'127.0.0.1:1','raftAddr':'127.0.0.1:2'}",
     .needs = {{.rights = GRANTS_RIGHT_JOIN}}},
    {ASK("POST", "/members/nobody/promote"), ADMIN, .status = 404},
    {ASK("POST", "/transfer"), .body = "{'id':'n0'}", ADMIN},
    {.path = "/backup", ADMIN},
    {.path = "/backup/history?revision=1", ADMIN},
    {ASK("POST", "/defragment"), ADMIN},
    {ASK("POST", "/import"), .body = "{'step':'abort'}", ADMIN},
    {ASK("DELETE", "/history/a/gone"), ADMIN},
    {ASK("DELETE", "/history?prefix=a/gone"), ADMIN},
    {.path = "/login"},
    {ASK("POST", "/login"), .body = "[]", .status = 400},
    {ASK("POST", "/logout"), .status = 400},
    {.path = "/whoami", .needs = {{.rights = GRANTS_RIGHT_SELF}}, .shows = "\"probe\""},
    /* It passes the gate, but has come without a password. */
    {ASK("PUT", "/whoami/password"), .body = "{'password':'new password'}",
     .needs = {{.rights = GRANTS_RIGHT_SELF}}, .status = 403},
    {ASK("PUT", "/auth"), .body = "{'enabled':true}", ADMIN},
    {.path = "/users", ADMIN, .shows = "\"root\""},
    {ASK("POST", "/users/root/tokens"), ADMIN},
    {.path = "/roles", ADMIN, .shows = "\"probe\""},
    {ASK("PUT", "/roles/more"), .body = "{'allow':['admin']}", ADMIN},
    {ASK("DELETE", "/key/a/k"), .needs = {WRITE}, .prepare = key_set},
    {ASK("PATCH", "/key/a/k"), .body = "{'b':1}", .needs = {WRITE, READ}, .prepare = document_set},
    {ASK("POST", "/key"), .body = "{'a/k':1,'b':2}",
     .needs = {WRITE, KEY(GRANTS_RIGHT_WRITE, "b")}},
    {ASK("DELETE", "/lock/a/lock?lease=7"), .needs = {KEY(GRANTS_RIGHT_LOCK, "a/lock")},
     .prepare = lock_set, .undo = lease_end},
    {ASK("POST", "/lease/7"), .needs = {LEASED}, LEASE},
    {.path = "/lease/7",
     .needs = {{.rights = GRANTS_RIGHT_WRITE | GRANTS_RIGHT_LOCK},
               KEY(GRANTS_RIGHT_READ, "a/leased")},
     .filters = true,
     .shows = "a/leased",
     LEASE},
    {ASK("DELETE", "/members/n0"), ADMIN, .status = 409},
    {ASK("DELETE", "/users/nobody"), ADMIN, .status = 404},
    {.path = "/auth", ADMIN},
    {ASK("POST", "/members/nobody/demote"), ADMIN, .status = 404},
    {ASK("POST", "/members/nobody/replace"), .body = "[]", ADMIN, .status = 400},
    {.path = "/users/root", ADMIN, .shows = "\"root\""},
    {ASK("PUT", "/users/more"), ADMIN},
    {ASK("PUT", "/users/nobody/roles/root"), ADMIN, .status = 404},
    {ASK("DELETE", "/users/nobody/roles/root"), ADMIN, .status = 404},
    {ASK("DELETE", "/users/root/tokens/0000000000000000"), ADMIN, .status = 404},
    {.path = "/roles/root", ADMIN, .shows = "\"admin\""},
    {ASK("PUT", "/rules/r"), .body = "{'prefix':'','secret':true}", ADMIN},
    {.path = "/rules",
     .needs = {{.rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE}},
     .shows = "\"secret\""},
    {.path = "/rules/r",
     .needs = {{.rights = GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE}},
     .shows = "\"secret\""},
    {ASK("DELETE", "/rules/r"), ADMIN},
    {ASK("POST", "/roles/root/trust"), .body = "{'issuer':'none','claims':{'a':'b'}}", ADMIN,
     .status = 404},
    {ASK("POST", "/roles/root/distrust"), .body = "{'issuer':'none'}", ADMIN, .status = 404},
    {ASK("PUT", "/issuers/ci"), .body = "{'url':'https://ci.test','audience':'a'}", ADMIN},
    {.path = "/issuers", ADMIN, .shows = "ci.test"},
    {.path = "/issuers/ci", ADMIN, .shows = "ci.test"},
    {ASK("DELETE", "/issuers/none"), ADMIN, .status = 404},
    {ASK("DELETE", "/roles/nobody"), ADMIN, .status = 404},
    {ASK("POST", "/roles/nobody/grant"), .body = "{'allow':['monitor']}", ADMIN, .status = 404},
    {ASK("POST", "/roles/nobody/revoke"), .body = "{'allow':['monitor']}", ADMIN, .status = 404},
};

/* The other forms of the routes. */
static const struct rights_probe forms[] = {
    {ASK("HEAD", "/key/a/k"), .needs = {READ}, .prepare = key_set},
    {.path = "/key/a%2Fk?level=consistent", .needs = {READ}, SHOWS},
    {.path = "/key/a/k?revision=", .needs = {READ}, .shows = "secret", .prepare = revision_append},
    {.path = "/key/a/k?after=0&wait=1s", .needs = {READ, KEY(GRANTS_RIGHT_WATCH, "a/k")}, SHOWS},
    {ASK("PUT", "/key/a/k?from="), .needs = {WRITE, READ}, .prepare = revision_append},
    {ASK("GET", "/key/a/k?pointer=/a"), .needs = {READ}, .prepare = document_set},
    {ASK("PUT", "/key/a/k?dry_run"), .needs = {WRITE}},
    {ASK("PUT", "/key/a/k"), .field = "If-Match: \"1\"", .needs = {WRITE}, .status = 412},
    {ASK("PUT", "/key/a/k?locked=a/lock&token=1"),
     .needs = {WRITE, KEY(GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK, "a/lock")}, .status = 412},
    {ASK("PUT", "/key/a/k?lease=7"), .needs = {WRITE, LEASED}, LEASE},
    {.path = "/key?prefix=a/&contains=SEC&in=values", .needs = {READ}, .filters = true, SHOWS},
    {ASK("POST", "/key?rows"), .body = "{'keys':[{'key':'a/k','value':'1'}]}", .needs = {WRITE}},
    {ASK("DELETE", "/key?prefix=&all=true"), .needs = {PREFIX(GRANTS_RIGHT_WRITE, "")},
     .prepare = key_set},
    {TXN("{'if':[{'key':'a/k','value':'x'}],'then':[{'put':'b','value':'1'}],"
         "'else':[{'delete':'c'},{'get':'d'}]}"),
     .needs = {READ, KEY(GRANTS_RIGHT_WRITE, "b"), KEY(GRANTS_RIGHT_WRITE, "c"),
               KEY(GRANTS_RIGHT_READ, "d")}},
    {TXN("{'if':[{'key':'a/k','exists':true},{'key':'a/lock','token':1}]}"),
     .needs = {READ, KEY(GRANTS_RIGHT_READ | GRANTS_RIGHT_LOCK, "a/lock")}},
    {TXN("{'then':[{'delete':'a/','prefix':true}]}"), .needs = {PREFIX(GRANTS_RIGHT_WRITE, "a/")},
     .prepare = key_set},
    {TXN("{'then':[{'put':'a/k','value':'1','lease':'7'}]}"), .needs = {WRITE, LEASED}, LEASE},
    {.path = "/watch?prefix=a/&after=0", .needs = {PREFIX(GRANTS_RIGHT_WATCH, "a/")}, SHOWS},
    {.method = "POST",
     .path = "/watch?after=0",
     .body = "prefix=a/&prefix=c/",
     .needs = {PREFIX(GRANTS_RIGHT_WATCH, "a/"), PREFIX(GRANTS_RIGHT_WATCH, "c/")},
     SHOWS},
    {.path = "/watch?prefix=a/&wait=1ms", STREAM, .needs = {PREFIX(GRANTS_RIGHT_WATCH, "a/")}},
    {.path = "/watch?prefix=a/&initial=true",
     .needs = {PREFIX(GRANTS_RIGHT_WATCH, "a/"), PREFIX(GRANTS_RIGHT_READ, "a/")},
     SHOWS},
    {.path = "/watch?key=a/k&initial=true&wait=1ms",
     STREAM,
     .needs = {KEY(GRANTS_RIGHT_WATCH, "a/k"), READ},
     SHOWS},
    {ASK("POST", "/lock/a/lock"), .body = "{'lease':7}",
     .needs = {KEY(GRANTS_RIGHT_LOCK, "a/lock"), LEASED}, LEASE},
};

#define ROUTES_N (sizeof(routes) / sizeof(routes[0]))
#define FORMS_N  (sizeof(forms) / sizeof(forms[0]))

static void prove(const char *address, const struct rights_probe *probes, size_t n)
{
    const struct rights_api api = {.table = &api_native_routes,
                                   .address = address,
                                   .allowed = 200,
                                   .missing = 401,
                                   .wrong = 401,
                                   .denied = 403};
    rights_prove(&rights, &api, probes, n);
}

static int start(void **state)
{
    char flag[64];
    snprintf(consul_address, sizeof(consul_address), "127.0.0.1:%u", port_free());
    snprintf(flag, sizeof(flag), "--consul-listen=%s", consul_address);
    cluster = cluster_start(1, (const char *[]){flag, NULL});
    rights_open(&rights, cluster_address(cluster, 0));
    return 0;
}

TEST_GROUP(start, cluster_teardown)

TEST(each_route_needs_its_right)
{
    struct rights_probe all[ROUTES_N + FORMS_N];
    memcpy(all, routes, sizeof(routes));
    memcpy(all + ROUTES_N, forms, sizeof(forms));
    prove(rights.address, all, ROUTES_N + FORMS_N);
}

TEST(the_port_for_consul_is_no_way_around)
{
    prove(consul_address, routes, ROUTES_N);
}

/* ---- Hidden keys ---- */

/* Status, body and the names and values of all fields but the date. The caller frees it. */
static char *answer_of(const char *token, const struct rights_probe *probe)
{
    char *body = rights_quoted(probe->body), *text;
    expect(AT(rights.address, .headers = {probe->field}, .token = token, .body = body), "%s %s",
           403, "", probe->method != NULL ? probe->method : "GET", probe->path);
    char *date = strcasestr(answer.headers, "\ndate:");
    if (date != NULL) {
        memset(date + 1, '-', strcspn(date + 1, "\n"));
    }
    assert_true(asprintf(&text, "%s%s", answer.headers, answer.body) > 0);
    free(body);
    return text;
}

TEST(answers_for_a_hidden_key_are_the_same_whether_it_exists_or_not)
{
    static const struct rights_probe asks[] = {
        {.path = "/key/hidden/k"},
        {ASK("HEAD", "/key/hidden/k")},
        {.path = "/key/hidden/k", .field = "If-None-Match: *"},
        {.path = "/key/hidden/k?revision=1"},
        {.path = "/key/hidden/k?after=0&wait=1s"},
        {.path = "/key?prefix=hidden/"},
        {.path = "/history/hidden/k"},
        {.path = "/history?prefix=hidden/"},
        {.path = "/watch?key=hidden/k&initial=true"},
        {ASK("PUT", "/key/hidden/k?dry_run"), .field = "If-None-Match: *"},
        {ASK("DELETE", "/key/hidden/k"), .field = "If-Match: *"},
        {ASK("PUT", "/key/own/k?locked=hidden/k&token=1")},
        {ASK("POST", "/lock/hidden/k")},
        {TXN("{'if':[{'key':'hidden/k','exists':true}],'then':[{'put':'own/k','value':'1'}]}")},
    };
    const char *token = rights_user(
        &rights, "ann", "{'grants':[{'prefix':'own/','allow':['read','write','watch','lock']}]}");
    char *absent[sizeof(asks) / sizeof(asks[0])];
    for (size_t i = 0; i < sizeof(asks) / sizeof(asks[0]); i++) {
        absent[i] = answer_of(token, &asks[i]);
    }
    rights_do(&rights, "PUT", "/key/hidden/k", "secret");
    for (size_t i = 0; i < sizeof(asks) / sizeof(asks[0]); i++) {
        char *present = answer_of(token, &asks[i]);
        assert_string_equal(present, absent[i]);
        free(present);
        free(absent[i]);
    }
}

TEST(the_node_stops_cleanly)
{
    cluster_stop(cluster);
}

/* ---- Nodes ---- */

static long join_as(const struct cluster *secure, const char *as, const char *path, const char *id)
{
    return ask(NODE(secure, 0, .as = as), "POST %s {'id':'%s','httpAddr':'%s','raftAddr':'%s'}",
               path, id, cluster_address(secure, 0), cluster_raft_address(secure, 0));
}

TEST(the_certificate_of_a_node_joins_only_under_its_own_name)
{
    struct cluster *secure = cluster_new(2, (const char *const[]){CLUSTER_STEADY, NULL});
    cluster_use_tls(secure);
    cluster_node_run(secure, 0);
    http_use_tls(cluster_folder(secure), NULL);
    struct rights admin;
    rights_open(&admin, cluster_address(secure, 0));

    assert_int_equal(join_as(secure, "n0", "/join", "n0"), 200);
    assert_int_equal(join_as(secure, "n1", "/join", "n0"), 403);
    assert_int_equal(join_as(secure, "n1", "/leave", "n0"), 403);
    assert_int_equal(join_as(secure, "n1", "/observers", "n0"), 403);
    assert_int_equal(join_as(secure, "n1", "/members/n0/replace", "n1"), 403);
    assert_int_equal(join_as(secure, "n1", "/join", "n1"), 409); /* The addresses are taken */
    cluster_stop(secure);
}
