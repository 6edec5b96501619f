/* Consul's agent, catalog and health as clients use them: on the leader, and on a node that never leads. */
#include "lib/catalog.h"
#include "lib/expect.h"
#include "lib/wait.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SERVICE "/v1/agent/service/"
#define CHECK   "/v1/agent/check/"
#define HEALTH  "/v1/health/service/web"
#define CATALOG "/v1/catalog/service/web"
#define VERDICT "/v1/agent/health/service/"
#define PASSING "'Check':{'TTL':'2m','Status':'passing'}"
#define WITH_UUID                                                                                  \
    "'ID':'11111111-2222-3333-4444-55555555555a','Address':'a','Service':{'Service':'web'}"

static int catalog_clear(void **state)
{
    catalog_client = NULL;
    catalog_put("/v1/catalog/deregister", "{'Node':'127.0.0.1'}");
    catalog_put("/v1/catalog/deregister", "{'Node':'127.0.0.2'}");
    catalog_put("/v1/catalog/deregister", "{'Node':'far'}");
    return 0;
}

/* ---- Registrations ---- */

CONSUL_GROUPS

TEST_WITH(members_of_a_body_may_have_any_case, NULL, catalog_clear)
{
    catalog_register(
        "{'name':'web','id':'w/1','TAGS':['a\\'ç'],'port':80,'meta':{'K':'v'},'Connect':null,"
        "'enable_tag_override':true,'check':{'ttl':'15.0s','http':''}}");
    EXPECT_PICK(CATALOG, "ServiceTags", "a\"ç");
    EXPECT_PICK(CATALOG, "ServiceWeights", "{\"Passing\":1,\"Warning\":1}");
    EXPECT_PICK(HEALTH, "Service.EnableTagOverride", "true");
    EXPECT_PICK(SERVICE "w%2F1", "Meta.K", "v");
    EXPECT_PICK("/v1/catalog/node/127.0.0.1", "Services.w/1.Port", "80");
    EXPECT_PICK("/v1/health/state/critical", "CheckID", "service:w/1");
}

TEST_WITH(the_address_of_the_client_is_its_agent, NULL, catalog_clear)
{
    catalog_register("{'Name':'web','Port':1,'Check':{'TTL':'2m'}}");
    catalog_client = "127.0.0.2";
    catalog_register("{'Name':'web','Port':2,'Check':{'TTL':'2m'}}");
    catalog_put(CHECK "pass/service:web", "");
    EXPECT_PICK("/v1/agent/services", "*.Port", "2");
    EXPECT_PICK(HEALTH, "Node.Address", "127.0.0.1 127.0.0.2");
    EXPECT_PICK(HEALTH, "Checks.Status", "critical passing");
    const char *uuids = catalog_pick(HEALTH, "Node.ID");
    assert_memory_not_equal(uuids, uuids + 37, 36);
    catalog_put(SERVICE "deregister/web", "");
    EXPECT_PICK(CATALOG, "Node", "127.0.0.1");
    EXPECT_PICK("/v1/catalog/node/127.0.0.2", "", "null");
}

TEST_WITH(catalog_and_health_list_instances_in_the_same_order, NULL, catalog_clear)
{
    catalog_put("/v1/catalog/register",
                "{'Node':'far','Address':'127.0.0.3','NodeMeta':{'rack':'r:1'},"
                "'Service':{'Service':'web','ID':'a','Tags':['x','y "
                "z']},'Check':{'Name':'c','Status':'warning'}}");
    catalog_register("{'Name':'web','ID':'c','Tags':['x']}");
    catalog_register("{'Name':'web','ID':'b'}");
    EXPECT_PICK(CATALOG, "ServiceID", "b c a");
    EXPECT_PICK(HEALTH, "Service.ID", "b c a");
    EXPECT_PICK(HEALTH "?passing", "Service.ID", "b c");
    EXPECT_PICK(HEALTH "?passing=false&tag=X", "Service.ID", "c a");
    EXPECT_PICK(CATALOG "?tag=x&tag=y+z", "ServiceID", "a");
    EXPECT_PICK(CATALOG "?node-meta=rack%3Ar:1", "ServiceID", "a");
    EXPECT_PICK("/v1/catalog/services", "", "{\"consul\":[],\"web\":[\"x\",\"y z\"]}");
}

TEST_WITH(a_node_with_a_new_name_replaces_the_one_with_its_id, NULL, catalog_clear)
{
    catalog_put("/v1/catalog/register", "{'Node':'old'," WITH_UUID "}");
    catalog_put("/v1/catalog/register", "{'Node':'far'," WITH_UUID ",'Check':{'Name':'c'}}");
    catalog_put("/v1/catalog/register", "{'Node':'far'," WITH_UUID "}");
    EXPECT_PICK(HEALTH, "Node.Node", "far");
    EXPECT_PICK(HEALTH, "Checks.Name", "c");
    catalog_put_gets("/v1/catalog/register", "{'Node':'far','ID':'1','Address':'a'}", 500,
                     "Bad node ID");
}

TEST_WITH(the_worst_own_instance_gives_the_status_of_http, NULL, catalog_clear)
{
    catalog_register("{'Name':'web','ID':'a'," PASSING "}");
    catalog_register("{'Name':'web','ID':'b'," PASSING "}");
    EXPECT_PICK(VERDICT "name/web", "AggregatedStatus", "passing passing");
    catalog_put(CHECK "warn/service:b", "");
    EXPECT_PICK(VERDICT "name/web?format=text", "", "429 warning");
    EXPECT_PICK(VERDICT "id/a", "Checks.CheckID", "service:a");
    catalog_put(CHECK "fail/service:a", "");
    EXPECT_PICK(VERDICT "name/web?format=text", "", "503 critical");
    catalog_put("/v1/agent/maintenance?enable=true", "");
    EXPECT_PICK(VERDICT "id/b?format=text", "", "503 maintenance");
    catalog_client = "127.0.0.2";
    EXPECT_PICK(VERDICT "name/web", "", "404 []");
    assert_memory_equal(catalog_pick(VERDICT "id/a", ""), "404 No such", 11);
}

TEST_WITH(an_agent_tells_whether_it_leads, NULL, catalog_clear)
{
    EXPECT_PICK("/v1/agent/self", "Stats.consul.leader", consul_node == 0 ? "true" : "false");
}

TEST_WITH(empty_lists_are_not_null_and_have_an_index, NULL, catalog_clear)
{
    assert_true(consul_index("GET %s", 200, "=[]", HEALTH "?index=-1") > 0);
    expect(AT_CONSUL, "GET /v1/agent/checks", 200, "={}");
    expect(AT_CONSUL, "GET /v1/catalog/datacenters", 200, "=['dc1']");
    EXPECT_PICK("/v1/agent/members", "Addr", "127.0.0.1 127.0.0.1");
}

TEST_WITH(registering_again_keeps_status_index_and_maintenance, NULL, catalog_clear)
{
    static const char body[] = "{'Name':'web','Checks':[{'TTL':'2m'},{'TTL':'2m'}]}";
    catalog_register(body);
    catalog_put(CHECK "update/service:web:2", "{'Status':'warning','Output':'slow'}");
    const uint64_t index = catalog_index_of(HEALTH);
    catalog_register(body);
    assert_int_equal(catalog_index_of(HEALTH), index);
    EXPECT_PICK("/v1/health/checks/web", "Status", "critical warning");
    catalog_put(SERVICE "maintenance/web?enable=true&reason=a%FF", "");
    catalog_register(body);
    EXPECT_PICK(HEALTH, "Checks.CheckID", "_service_maintenance:web service:web:1 service:web:2");
    EXPECT_PICK("/v1/health/state/critical", "Notes", "a? ");
    catalog_put(SERVICE "maintenance/web?enable=false", "");
    EXPECT_PICK(HEALTH, "Checks.CheckID", "service:web:1 service:web:2");
}

TEST_WITH(replacing_the_checks_ends_the_maintenance_of_the_service, NULL, catalog_clear)
{
    catalog_register("{'Name':'web','Checks':[{'TTL':'2m'},{'TTL':'2m'}]}");
    catalog_put(SERVICE "maintenance/web?enable=true", "");
    catalog_put("/v1/agent/maintenance?enable=true", "");
    catalog_put(SERVICE "register?replace-existing-checks", "{'Name':'web'," PASSING "}");
    EXPECT_PICK(HEALTH, "Checks.CheckID", "_node_maintenance service:web");
    catalog_put("/v1/agent/maintenance?enable=false", "");
    EXPECT_PICK(HEALTH "?passing=1", "Service.ID", "web");
}

TEST_WITH(refusals_name_their_cause_and_change_nothing, NULL, catalog_clear)
{
    static char large[70000];
    const uint64_t index = catalog_index_of(HEALTH);
    catalog_put_gets(SERVICE "register", "", 400, "Missing service name");
    catalog_put_gets(SERVICE "register", "{", 400, "Request decode failed");
    catalog_put_gets(SERVICE "register", "{'Name':'web','name':'db'}", 400, "given twice");
    catalog_put_gets(SERVICE "register", "{'Name':'web','Checks':[{'TTL':'1s','Partition':'a'}]}",
                     400, "Partitions");
    catalog_put_gets("/v1/catalog/register",
                     "{'Node':'a','Address':'b','Service':{'Service':'web','PeerName':'c'}}", 400,
                     "Peers");
    catalog_put_gets(SERVICE "register", "{'Name':'web','Port':'1'}", 400,
                     "Port has a wrong type: expected an integer");
    catalog_put_gets(SERVICE "register", "{'Name':'web','Check':{'UDP':'x'}}", 400,
                     "Use a TTL check");
    catalog_put_gets(SERVICE "register", "{'Name':'web','Chek':{}}", 400, "unknown field \"Chek\"");
    catalog_put_gets(CHECK "register", "{'Name':'c','TTL':'1s','Service':'web'}", 400,
                     "unknown field \"Service\"");
    catalog_put_gets(SERVICE "register", "{'Name':'web','Checks':[{}]}", 400, "TTL must be > 0");
    catalog_put_gets(SERVICE "register?dc=x", "{'Name':'web'}", 500, "No path to datacenter");
    snprintf(large, sizeof(large), "{'Name':'web','Tags':['%66000s']}", "");
    catalog_put_gets(SERVICE "register", large, 413, "too large");
    catalog_put_gets(SERVICE "deregister/web", "", 404, "Unknown service ID \"web\"");
    catalog_put_gets(CHECK "pass/c", "", 404, "Unknown check ID \"c\"");
    catalog_put_gets(CHECK "register", "{'Name':'c','TTL':'1s','ServiceID':'web'}", 500,
                     "ServiceID \"web\" does not exist");
    catalog_put_gets(HEALTH, "", 405, "method PUT not allowed");
    assert_int_equal(catalog_index_of(HEALTH), index);
}

TEST_WITH(services_are_neither_keys_nor_leases, NULL, catalog_clear)
{
    expect(AT_CONSUL, "DELETE /v1/kv/?recurse", 200, "=true");
    catalog_register("{'Name':'web'," PASSING "}");
    expect(AT_CONSUL, "GET /v1/kv/?recurse", 404, "=");
    expect(AT_CONSUL, "GET /v1/session/list", 200, "=[]");
    ask(AT_CONSUL, "POST /v3/lease/leases {}");
    assert_true(answer.status == 200 && strstr(answer.body, "\"ID\"") == NULL);
    expect(AT_CONSUL, "DELETE /v1/kv/?recurse", 200, "=true");
    EXPECT_PICK(HEALTH, "Checks.Status", "passing");
}

/* ---- Heartbeats ---- */

TEST_WITH(heartbeats_come_by_get_too_but_not_from_web_pages, NULL, catalog_clear)
{
    catalog_register("{'Name':'web'," PASSING "}");
    expect(AT_CONSUL, "GET %s", 200, "=", CHECK "warn/service:web?note=a+b");
    expect(AT(consul_address()), "GET " CHECK "fail/service:web\nUser-Agent: Mozilla/5.0", 405, "");
    EXPECT_PICK("/v1/agent/checks", "service:web.Output", "a b");
}

TEST_WITH(a_heartbeat_from_elsewhere_finds_the_only_check_with_its_id, NULL, catalog_clear)
{
    catalog_register("{'Name':'web','Check':{'TTL':'2m'}}");
    catalog_client = "127.0.0.3";
    catalog_put(CHECK "pass/service:web", "");
    catalog_put(CHECK "pass/service:web", "");
    EXPECT_PICK(HEALTH "?passing", "Node.Node", "127.0.0.1");
    catalog_client = "127.0.0.2";
    catalog_register("{'Name':'web','Check':{'TTL':'2m'}}");
    catalog_client = "127.0.0.3";
    catalog_put_gets(CHECK "warn/service:web", "", 404, "several other nodes have one");
    EXPECT_PICK(HEALTH, "Checks.Status", "passing critical");
}

TEST_WITH(heartbeats_that_change_no_status_are_not_logged, NULL, catalog_clear)
{
    catalog_register("{'Name':'web'," PASSING ",'Checks':[{'TTL':'2m'}]}");
    const uint64_t index = cluster_status_number(consul_cluster, 0, "applied_index");
    for (int i = 0; i < 5; i++) {
        catalog_put(CHECK "pass/service:web:1", "");
        catalog_put(CHECK "fail/service:web:2", "");
        catalog_put_gets(CHECK "pass/none", "", 404, "");
    }
    assert_int_equal(cluster_status_number(consul_cluster, 0, "applied_index"), index);
}

TEST_WITH(only_the_silent_service_goes, NULL, catalog_clear)
{
    uint64_t sent_ms = clock_now_ms();
    bool was_late = false; /* A busy machine may hold this client up for a whole TTL */
    catalog_register("{'Name':'db','Check':{'TTL':'500ms','Status':'passing'}}");
    catalog_register("{'Name':'web','Check':{'TTL':'500ms','Status':'passing','"
                     "DeregisterCriticalServiceAfter':'100ms'}}");
    for (int i = 0; *catalog_pick(CATALOG, "ServiceID") != '\0'; i++) {
        const uint64_t now_ms = clock_now_ms();
        assert_in_range(i, 0, WAIT_MS_MAX / 50);
        catalog_put(CHECK "pass/service:db", "");
        was_late = was_late || clock_now_ms() - sent_ms >= 400;
        sent_ms = now_ms;
        test_sleep_ms(50);
    }
    const uint64_t created =
        strtoull(catalog_pick("/v1/health/checks/db", "CreateIndex"), NULL, 10);
    assert_true(was_late ||
                strtoull(catalog_pick("/v1/health/checks/db", "ModifyIndex"), NULL, 10) == created);
    WAIT_UNTIL(strcmp(catalog_pick("/v1/health/state/critical", "Output"), "TTL expired") == 0);
}

/* ---- Blocking queries ---- */

TEST_WITH(a_query_wakes_only_for_what_it_asked, NULL, catalog_clear)
{
    static struct consul_poll health, instances, names;
    catalog_register("{'Name':'web','Tags':['x']," PASSING "}");
    const uint64_t index = catalog_index_of(HEALTH);
    consul_poll_start(&health, HEALTH "?tag=x", index);
    consul_poll_start(&instances, CATALOG "?tag=x&stale", index);
    consul_poll_start(&names, "/v1/catalog/services", index);
    catalog_put(CHECK "pass/service:web", "");
    catalog_put("/v1/kv/web", "");
    EXPECT_PICK("/v1/kv?keys", "", "web");
    expect(AT_CONSUL, "DELETE /v1/kv/web", 200, "=true");
    catalog_register("{'Name':'db'}");
    consul_poll_end(&names, 200, "\"db\"");
    catalog_register("{'Name':'web','ID':'untagged'}");
    catalog_put("/v1/agent/maintenance?enable=true", "");
    assert_true(consul_poll_end(&health, 200, "_node_maintenance") > index);
    catalog_put(SERVICE "deregister/web", "");
    consul_poll_end(&instances, 200, "[]");
}

TEST_WITH(a_filter_joins_the_other_conditions_and_has_its_own_cached_answer, NULL, catalog_clear)
{
    EXPECT_PICK(HEALTH "?filter=Service.ID==", "",
                "400 Invalid filter at byte 13: expected a value");
    expect(AT_CONSUL, "GET " CATALOG "?filter=Port==1", 400, "~unknown selector Port");
    expect(AT_CONSUL, "GET " CATALOG "?filter=%%zz", 400, "");
    catalog_register("{'Name':'web','ID':'a','Port':1,'Tags':['x']," PASSING "}");
    catalog_register("{'Name':'web','ID':'b','Port':1,'Check':{'TTL':'2m'}}");
    catalog_register("{'Name':'db','Port':2,"
                     "'Address':'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!'}");
    for (int i = 0; i < 2; i++) {
        EXPECT_PICK(HEALTH "?filter=", "Service.ID", "a b");
        EXPECT_PICK(HEALTH "?filter=Service.ID==a", "Service.ID", "a");
        EXPECT_PICK(HEALTH "?filter=Service.ID==b", "Service.ID", "b");
        expect(AT_CONSUL, "GET /v1/agent/services?filter=Address+matches+%%22%%5E(a%%2B)%%2B$%%22",
               400, "~too much work");
    }
    EXPECT_PICK(HEALTH "?filter=Service.Port==1&passing", "Service.ID", "a");
    EXPECT_PICK(CATALOG "?filter=ServiceID!=a&tag=x", "", "");
    EXPECT_PICK("/v1/catalog/services?filter=x+in+ServiceTags", "", "{\"web\":[\"x\"]}");
    EXPECT_PICK("/v1/catalog/nodes?filter=Node==%22127.0.0.1%22", "Node", "127.0.0.1");
    EXPECT_PICK("/v1/catalog/node/127.0.0.1?filter=Port==2", "Services.*.ID", "db");
    EXPECT_PICK("/v1/catalog/node-services/127.0.0.1?filter=Port==2", "Services.ID", "db");
    EXPECT_PICK("/v1/agent/checks?filter=Status==critical", "*.ServiceID", "b");
    EXPECT_PICK("/v1/health/state/any?filter=x+in+ServiceTags", "ServiceID", "a");
}

TEST_WITH(a_filtered_query_wakes_only_for_its_matches, NULL, catalog_clear)
{
    static struct consul_poll poll;
    consul_poll_start(&poll, HEALTH "?filter=Service.Port==2", catalog_index_of(HEALTH));
    catalog_register("{'Name':'web','Port':1}");
    EXPECT_PICK(HEALTH, "Service.Port", "1");
    catalog_register("{'Name':'web','Port':2}");
    consul_poll_end(&poll, 200, "\"Port\":2");
}

static uint64_t index_after(uint64_t index, const char *wait)
{
    char path[128];
    snprintf(path, sizeof(path), HEALTH "?stale&index=%" PRIu64 "&wait=%s", index, wait);
    return consul_index("GET %s", 200, "=[]", path);
}

TEST_WITH(the_index_stays_unless_something_has_happened, NULL, catalog_clear)
{
    const uint64_t index = catalog_index_of(HEALTH);
    catalog_register("{'Name':'db'}");
    assert_int_equal(index_after(index, "10ms"), index);
    assert_int_equal(index_after(index + 1000, "5m"), index + 1); /* Of another cluster */
    catalog_register("{'Name':'web'}");
    catalog_put(SERVICE "deregister/web", "");
    assert_int_equal(index_after(index, "5m"), index + 3);
}

TEST_WITH(one_service_is_awaited_by_its_hash, NULL, catalog_clear)
{
    static struct consul_poll poll;
    char path[80];
    catalog_register("{'Name':'web'}");
    snprintf(path, sizeof(path), SERVICE "web?hash=%s", catalog_pick(SERVICE "web", "ContentHash"));
    consul_poll_start(&poll, path, 0);
    catalog_register("{'Name':'db'}");
    catalog_put(SERVICE "deregister/web", "");
    consul_poll_end(&poll, 404, "unknown service ID: web");
}

/* ---- Sessions ---- */

TEST_WITH(a_session_needs_its_node_and_healthy_checks, NULL, catalog_clear)
{
    static const char create[] = "/v1/session/create";
    catalog_put_gets(create, "{'Node':'far'}", 500, "Missing node registration");
    catalog_put("/v1/catalog/register",
                "{'Node':'far','Address':'127.0.0.3','Check':{'Name':'c'}}");
    catalog_put_gets(create, "{'Node':'far'}", 500, "Missing check 'serfHealth' registration");
    catalog_put_gets(create, "{'Node':'far','Checks':['c']}", 500,
                     "Check 'c' is in critical state");
    catalog_put_gets(create, "{'NodeChecks':['serfHealth','c']}", 500, "Missing check 'c'");
    catalog_put(create, "{'Node':'far','Checks':[]}");
    EXPECT_PICK("/v1/session/list", "Node", "far");
    catalog_put("/v1/catalog/deregister", "{'Node':'far'}");
    EXPECT_PICK("/v1/session/list", "Node", "");
}

TEST_WITH(a_lock_ends_when_its_check_fails_or_goes, NULL, catalog_clear)
{
    static const char *const ends[] = {CHECK "deregister/service:web", SERVICE "deregister/web",
                                       CHECK "fail/service:web"};
    for (size_t i = 0; i < 3; i++) {
        static struct consul_poll poll;
        catalog_register("{'Name':'web'," PASSING "}");
        char *session =
            consul_session_new("{'LockDelay':0,'ServiceChecks':[{'ID':'service:web'}]}");
        consul_expect_lock("lock", "acquire", session, "", "true");
        catalog_put(CHECK "warn/service:web", "");
        assert_true(consul_is_held_by("lock", session));
        consul_poll_start(&poll, "/v1/kv/lock", catalog_index_of("/v1/kv/lock"));
        catalog_put(ends[i], "");
        consul_poll_end(&poll, 200, "");
        assert_true(consul_is_held_by("lock", NULL));
        free(session);
    }
}
