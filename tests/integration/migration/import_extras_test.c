/* What tierkv import copies beside the keys: the users and roles of a real etcd, and the catalog of Consul's API, which
 * another cluster of TierKV speaks. */
#include "client/cli/cli.h"
#include "lib/etcd.h"
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/test.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OWN      NODE(cluster, 0)
#define REGISTER "PUT /v1/catalog/register "

static struct cluster *cluster;
static struct etcd etcd;
static struct process_result result;

static int set_up(void **state)
{
    temp_folder_set_up(state);
    cluster = cluster_start(1, NULL);
    return 0;
}

static int tear_down(void **state)
{
    process_result_free(&result);
    result = (struct process_result){0};
    if (etcd.folder[0] != '\0') {
        etcd_remove(&etcd);
    }
    etcd = (struct etcd){0};
    cluster_teardown(state);
    return temp_folder_tear_down(state);
}

#define RUN(status, ...)                                                                           \
    result_take((status), process_run_list(60000, TIERKV_PATH, "-e", cluster_endpoints(cluster),   \
                                           "import", __VA_ARGS__, NULL))
#define IMPORT(...)         RUN(CLI_OK, __VA_ARGS__)
#define IMPORT_REFUSED(...) RUN(CLI_REFUSED, __VA_ARGS__)

static void result_take(int status, struct process_result next)
{
    process_result_free(&result);
    result = next;
    if (result.status != status) {
        fail_msg("status %d: %s%s", result.status, result.output, result.errors);
    }
}

static void expect_told(const char *text)
{
    if (strstr(result.output, text) == NULL && strstr(result.errors, text) == NULL) {
        fail_msg("%s%s lacks %s", result.output, result.errors, text);
    }
}

/* ---- etcd ---- */

static void source_change(const char *request)
{
    expect(AT(etcd.address), "POST /v3/auth/%s", 200, "", request);
}

static void source_user_add(const char *name, const char *role)
{
    source_change(textf("user/add {\"name\":\"%s\",\"password\":\"secret\"}", name));
    source_change(textf("user/grant {\"user\":\"%s\",\"role\":\"%s\"}", name, role));
}

/* The keys are base64. */
static void source_grant(const char *role, const char *type, const char *key, const char *end)
{
    source_change(textf("role/grant {\"name\":\"%s\",\"perm\":{\"permType\":\"%s\",\"key\":\"%s\","
                        "\"range_end\":\"%s\"}}",
                        role, type, key, end));
}

static void source_fill(void)
{
    expect(AT(etcd.address), "POST /v3/kv/put {'key':'YS9r'}", 200, "");
    source_change("role/add {\"name\":\"team/a\"}");
    source_grant("team/a", "READWRITE", "YS8=", "YTA=");
    source_grant("team/a", "WRITE", "aw==", "");
    source_grant("team/a", "READ", "bQ==", "/w==");
    source_change("role/add {\"name\":\"reader\"}");
    source_grant("reader", "READ", "AA==", "AA==");
    source_user_add("ann", "team/a");
    source_user_add("bob", "reader");
    source_user_add("root", "root");
}

TEST_WITH(users_and_roles_are_added_but_rbac_stays_off, set_up, tear_down)
{
    if (!etcd_start(&etcd)) {
        skip();
    }
    source_fill();
    source_user_add("anonymous", "reader");
    IMPORT_REFUSED("--from-etcd", etcd.address);
    expect_told("users that differ in the cluster: anonymous");
    source_change("user/delete {\"name\":\"anonymous\"}");
    IMPORT("--from-etcd", etcd.address, "--dry-run");
    expect_told("2 users and 2 roles would be added");
    IMPORT("--from-etcd", etcd.address, "--prefix", "a/");
    expect_told("users and roles (--prefix)");
    expect(OWN, "GET /roles", 200, "{'roles':[{'name':'root'}]}");

    IMPORT("--from-etcd", etcd.address);
    expect_told(
        "passwords (ann, bob), administrators, since the first one switches RBAC on (root)");
    expect(OWN, "GET /auth", 200, "{'enabled':false}");
    expect(OWN, "GET /users", 200,
           "{'users':[{'name':'ann','roles':['team/a']},{'name':'bob','roles':['reader']}]}");
    expect(OWN, "GET /roles/reader", 200, "{'grants':[{'prefix':'','allow':['read','watch']}]}");
    expect(OWN, "GET /roles/team%%2Fa", 200,
           "{'grants':[{'prefix':'a/','allow':['read','write','watch','lock']},"
           "{'key':'k','allow':['write','lock']},"
           "{'from':'m','to_base64':'/w==','allow':['read','watch']}]}");
    expect(OWN, "PUT /users/bob {'password':'new'}", 200, "");
    IMPORT("--from-etcd", etcd.address);
    expect_told("passwords (ann), administrators");
    assert_null(strstr(result.output, "roles that differ"));
    assert_null(strstr(result.output, "added"));
    cluster_stop(cluster);
}

TEST_WITH(users_arrive_while_the_import_follows, set_up, tear_down)
{
    char output[TEMP_FOLDER_PATH_BYTES + 16];
    if (!etcd_start(&etcd)) {
        skip();
    }
    source_fill();
    snprintf(output, sizeof(output), "%s/output", temp_folder);
    const pid_t import =
        process_start((const char *const[]){TIERKV_PATH, "-e", cluster_endpoints(cluster), "import",
                                            "--from-etcd", etcd.address, "--follow", NULL},
                      output);
    eventually(OWN, "GET /users/bob", 200, "");
    source_user_add("late", "reader");
    assert_int_equal(kill(import, SIGTERM), 0);
    assert_int_equal(process_wait(import, WAIT_MS_MAX), 0);
    expect(OWN, "GET /users/late", 200, "{'roles':['reader']}");
    cluster_stop(cluster);
}

TEST_WITH(what_differs_stays_and_only_an_administrator_lists_users, set_up, tear_down)
{
    if (!etcd_start(&etcd)) {
        skip();
    }
    source_fill();
    source_user_add("ops", "root");
    source_change("enable {}");
    expect(OWN, "PUT /roles/reader {'grants':[{'prefix':'','allow':['read','write']}]}", 200, "");
    expect(OWN, "PUT /users/ann {}", 200, "");
    expect(OWN, "PUT /users/root {'roles':['root'],'password':'new'}", 200, "");
    expect(AT(cluster_address(cluster, 0), .headers = {"Authorization: Basic cm9vdDpuZXc="}),
           "PUT /auth {'enabled':false}", 200, "");
    setenv("ETCDCTL_PASSWORD", "secret", 1);
    IMPORT_REFUSED("--from-etcd", etcd.address, "--allow-open", "--etcd-user", "bob");
    expect_told("etcd lists them only for an --etcd-user with the role root");
    IMPORT_REFUSED("--from-etcd", etcd.address, "--allow-open", "--etcd-user", "root");
    expect_told("roles that differ in the cluster: reader");
    expect(OWN, "GET /key/a/k", 404, "");
    expect(OWN, "GET /users/ops", 404, "");
    IMPORT("--from-etcd", etcd.address, "--allow-open", "--etcd-user", "bob", "--keys-only");
    IMPORT("--from-etcd", etcd.address, "--allow-open", "--etcd-user", "root", "--skip");
    expect_told("passwords (ops), roles that differ in the cluster (reader), users that differ in "
                "the cluster (ann), users of roles that were not copied (bob)");
    expect(OWN, "GET /roles/reader", 200, "{'grants':[{'allow':['read','write']}]}");
    expect(OWN, "GET /users", 200,
           "{'users':[{'name':'ann','roles':[]},{'name':'ops','roles':['root']},{'name':'root'}]}");
    expect(OWN, "GET /auth", 200, "{'enabled':false}");
    cluster_stop(cluster);
}

/* ---- Consul ---- */

TEST_WITH(a_catalog_is_copied_again_and_again_but_only_into_its_own_nodes, set_up, tear_down)
{
    struct cluster *consul = cluster_start(1, NULL);
    const char *source = cluster_address(consul, 0);
    eventually(AT(source), "PUT /v1/kv/a", 200, "");
    eventually(AT(source),
               REGISTER
               "{'Node':'a','Address':'1','NodeMeta':{'r':'1'},'Service':{'Service':'web',"
               "'Port':80,'Tags':['x']},'Checks':[{'CheckID':'serfHealth','Status':'passing'},"
               "{'CheckID':'beat','ServiceID':'web','Type':'ttl','Status':'passing'},"
               "{'CheckID':'disk','Type':'script','Status':'warning'}]}",
               200, "");
    expect(AT(source), REGISTER "{'Node':'b','Address':'2','Service':{'Service':'db'}}", 200, "");
    expect(AT(source), REGISTER "{'Node':'b','Address':'2','Service':{'Service':'old'}}", 200, "");
    expect(AT(source), REGISTER "{'Node':'taken','Address':'3'}", 200, "");
    expect(AT(source),
           REGISTER "{'Node':'dead','Address':'4','Service':{'Service':'web'},"
                    "'Check':{'CheckID':'serfHealth'}}",
           200, "");
    eventually(OWN, REGISTER "{'Node':'Taken','Address':'own'}", 200, "");
    IMPORT_REFUSED("--from-consul", source);
    expect_told("has already: taken");
    expect(OWN, "GET /key/a", 404, "");
    IMPORT("--from-consul", source, "--skip", "--dry-run");
    expect_told("would register nodes: 2, services: 3, checks: 2");
    IMPORT("--from-consul", source, "--prefix", "a");
    expect_told("the catalog (--prefix)");
    expect(OWN, "GET /v1/catalog/node/a", 200, "=null");

    IMPORT("--from-consul", source, "--skip");
    expect_told("has already (taken), nodes whose agents have failed (dead)");
    expect_told("turn critical after 10m without a heartbeat: 2");
    expect(OWN, "PUT /v1/agent/check/fail/beat", 200, "");
    expect(OWN, "PUT /v1/agent/check/warn/disk", 200, ""); /* Only a check with a TTL takes this */
    expect(OWN, "GET /v1/health/service/web", 200,
           "[{'Node':{'Node':'a','Meta':{'r':'1'}},'Service':{'Port':80,'Tags':['x']},'Checks':["
           "{'CheckID':'disk','Status':'warning'},{'CheckID':'beat','Status':'critical'}]}]");
    expect(OWN, "GET /v1/catalog/service/consul?filter=NodeMeta+contains+tierkv-import", 200,
           "=[]");

    expect(AT(source), "PUT /v1/catalog/deregister {'Node':'a'}", 200, "");
    expect(AT(source), "PUT /v1/catalog/deregister {'Node':'b','ServiceID':'old'}", 200, "");
    IMPORT("--from-consul", source, "--skip");
    expect_told("no longer has: 2 (--delete removes them)");
    IMPORT("--from-consul", source, "--skip", "--delete", "--dry-run");
    expect(OWN, "GET /v1/catalog/services", 200, "{'db':[],'old':[],'web':['x']}");
    IMPORT("--from-consul", source, "--skip", "--delete");
    expect(OWN, "GET /v1/catalog/services?filter=ServiceName!=consul", 200, "={'db':[]}");
    expect(OWN, "GET /v1/catalog/node/taken", 200, "{'Node':{'Address':'own'}}");
    cluster_stop(consul);
    cluster_stop(cluster);
}
