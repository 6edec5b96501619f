/* What users of Consul's API see and change of keys, sessions and services that are not all theirs. The node
 * that is asked never leads. */
#include "lib/catalog.h"
#include "lib/expect.h"
#include "lib/rights.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DENIED "Permission denied"

static struct rights rights;
static const char *writer_token;

static void as_root(void)
{
    consul_token = rights.root;
}

/* `grants` are the elements of a JSON list. */
static void as_user(const char *name, const char *grants)
{
    char role[4096];
    snprintf(role, sizeof(role), "{'grants':[%s]}", grants);
    consul_token = rights_user(&rights, name, role);
}

static void root_put(const char *path, const char *body)
{
    rights_do(&rights, "PUT", path, body);
}

static bool says_filtered(const char *path)
{
    ask(AT_CONSUL, "GET %s", path);
    return http_header(&answer, "X-Consul-Results-Filtered-By-ACLs") != NULL;
}

/* A blocking query with that index must end by its time, although its answer has a later index. */
static void expect_quiet(const char *path, uint64_t index)
{
    char query[256];
    snprintf(query, sizeof(query), "%s%cindex=%llu&wait=20ms", path,
             strchr(path, '?') != NULL ? '&' : '?', (unsigned long long)index);
    assert_true(catalog_index_of(path) > index);
    assert_int_equal(catalog_index_of(query), index);
}

/* ---- Keys ---- */

#define TWO_PARTS                                                                                  \
    "{'prefix':'t/a/','allow':['read','watch']},{'prefix':'t/c/x','allow':['read','watch']}"

static void tree_put(void)
{
    static const char *const paths[] = {"/v1/kv/t/a/1", "/v1/kv/t/b/1", "/v1/kv/t/c/hidden",
                                        "/v1/kv/t/c/x", "/v1/kv/t/d"};
    rights_do(&rights, "DELETE", "/v1/kv/t/?recurse", NULL);
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        root_put(paths[i], "v");
    }
}

static int start(void **state)
{
    consul_cluster = cluster_new(2, (const char *const[]){CLUSTER_STEADY, NULL});
    cluster_node_flag(consul_cluster, 1, "--observer=true");
    cluster_node_run(consul_cluster, 0);
    cluster_node_run(consul_cluster, 1);
    consul_node = 1;
    consul_wait_open();
    rights_open(&rights, consul_address());
    root_put("/roles/public", "{'allow':['monitor']}");
    root_put("/users/anonymous", "{'roles':['public']}");
    return 0;
}

static int stop(void **state)
{
    cluster_stop(consul_cluster);
    return 0;
}

TEST_GROUP(start, stop)

TEST(lists_show_only_readable_keys_and_their_folders)
{
    tree_put();
    as_user("ann", TWO_PARTS);
    EXPECT_PICK("/v1/kv/?recurse", "Key", "t/a/1 t/c/x");
    EXPECT_PICK("/v1/kv/t/?keys&separator=/", "", "t/a/ t/c/");
    EXPECT_PICK("/v1/kv/t/b/?recurse", "", "404 ");
    EXPECT_PICK("/v1/kv/t/absent/?recurse", "", "404 ");
    assert_true(says_filtered("/v1/kv/t/b/?recurse") && says_filtered("/v1/kv/t/absent/?recurse"));
    assert_false(says_filtered("/v1/kv/t/a/?recurse"));
}

static void *hidden_write(void *done)
{
    const struct http_request writer = AT(consul_address(), .token = writer_token);

    for (int i = 0; i < 300 && ask(writer, "PUT /v1/kv/t/b/1 v") == 200; i++) {
    }
    atomic_store((atomic_bool *)done, true);
    return NULL;
}

/* Each part is a page of its own, and the history tells what has changed between pages. */
TEST(hidden_keys_that_change_during_a_list_stay_hidden)
{
    tree_put();
    writer_token = rights_user(&rights, "writer", "{'grants':[{'prefix':'t/','allow':['write']}]}");
    char grants[1900] = TWO_PARTS;
    for (int i = 0; i < 40; i++) {
        snprintf(strchr(grants, '\0'), 40, ",{'key':'t/e%d','allow':['read']}", i);
    }
    as_user("ann", grants);
    static atomic_bool done;
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, hidden_write, &done), 0);
    for (int i = 0; i < 300 && !atomic_load(&done); i++) {
        EXPECT_PICK("/v1/kv/t/?recurse&stale", "Key", "t/a/1 t/c/x");
    }
    pthread_join(thread, NULL);
}

TEST(a_grant_may_name_the_longest_key)
{
    char path[2100], grant[2100];
    snprintf(path, sizeof(path), "/v1/kv/%02048d", 2);
    root_put(path, "hidden");
    snprintf(path, sizeof(path), "/v1/kv/%02048d", 1);
    root_put(path, "1");
    snprintf(grant, sizeof(grant), "{'key':'%02048d','allow':['read']}", 1);
    as_user("ann", grant);
    EXPECT_PICK("/v1/kv/0?recurse", "Value", "MQ==");
}

TEST(hidden_keys_wake_no_query)
{
    tree_put();
    as_user("ann", TWO_PARTS);
    const uint64_t index = catalog_index_of("/v1/kv/t/?keys");
    struct consul_poll poll;
    consul_poll_start(&poll, "/v1/kv/t/?keys", index);
    root_put("/v1/kv/t/b/2", "v");
    expect_quiet("/v1/kv/t/?keys", index);
    root_put("/v1/kv/t/c/x2", "v");
    consul_poll_end(&poll, 200, "[\"t/a/1\",\"t/c/x\",\"t/c/x2\"]");
}

TEST(an_open_query_follows_its_rights)
{
    tree_put();
    as_user("ann", TWO_PARTS);
    struct consul_poll list, key;
    consul_poll_start(&list, "/v1/kv/t/?keys", catalog_index_of("/v1/kv/t/?keys"));
    consul_poll_start(&key, "/v1/kv/t/c/x", catalog_index_of("/v1/kv/t/c/x"));
    as_user("ann", "{'prefix':'t/a/','allow':['read','watch']}");
    root_put("/v1/kv/t/c/x", "later");
    consul_poll_end(&key, 403, DENIED);
    consul_poll_end(&list, 200, "[\"t/a/1\"]");

    consul_poll_start(&list, "/v1/kv/t/?keys", catalog_index_of("/v1/kv/t/?keys"));
    as_user("ann", "{'prefix':'t/a/','allow':['read']}");
    consul_poll_end(&list, 403, "lacks the right watch");
}

TEST(a_transaction_has_no_results_of_hidden_keys)
{
    tree_put();
    as_user("ann", TWO_PARTS ",{'prefix':'t/','allow':['write']}");
    expect(AT_CONSUL,
           "PUT /v1/txn [{'KV':{'Verb':'set','Key':'t/d'}},"
           "{'KV':{'Verb':'set','Key':'t/a/2'}},{'KV':{'Verb':'get-tree','Key':'t/'}}]",
           200, "");
    assert_true(strstr(answer.body, "t/a/1") && strstr(answer.body, "t/a/2") &&
                strstr(answer.body, "t/c/x"));
    assert_false(strstr(answer.body, "t/d") || strstr(answer.body, "t/b") ||
                 strstr(answer.body, "hidden"));
    catalog_put_gets("/v1/txn",
                     "[{'KV':{'Verb':'get-tree','Key':'x'}},{'KV':{'Verb':'get-tree','Key':'y'}}]",
                     200, "\"Results\":[]");
}

TEST(a_write_does_not_tell_whether_it_has_guessed_the_value)
{
    tree_put();
    as_user("ann", TWO_PARTS ",{'prefix':'t/','allow':['write']}");
    const uint64_t index = catalog_index_of("/v1/kv/t/?keys");
    catalog_put("/v1/kv/t/d", "v");
    catalog_put("/v1/txn", "[{'KV':{'Verb':'set','Key':'t/d','Value':'dg=='}}]");
    assert_int_equal(catalog_index_of("/v1/kv/t/?keys"), index + 2);
}

/* ---- Sessions ---- */

TEST(the_right_lock_alone_overwrites_no_data)
{
    root_put("/v1/kv/l/data", "1");
    as_user("ann", "{'prefix':'l/','allow':['lock']}");
    char *session = consul_session_new(""), *other = consul_session_new(""), text[160];
    snprintf(text, sizeof(text), "/v1/kv/l/data?acquire=%s", session);
    catalog_put_gets(text, "2", 403, "lacks the right write");
    snprintf(text, sizeof(text), "[{'KV':{'Verb':'lock','Key':'l/data','Session':'%s'}}]", session);
    catalog_put_gets("/v1/txn", text, 403, "lacks the right write");

    consul_expect_lock("l/new", "acquire", session, "1", "true");
    consul_expect_lock("l/new", "acquire", other, "2", "false");
    consul_expect_lock("l/new", "release", session, "1", "true");
    consul_expect_lock("l/new", "acquire", other, "2", "true");
    consul_session_end(session);
    consul_session_end(other);
}

TEST(a_stranger_neither_lists_nor_ends_a_session)
{
    as_user("ann", "{'prefix':'s/ann/','allow':['lock']}");
    char *session = consul_session_new("{'Name':'of ann'}"), path[96];
    const char *ann = consul_token;
    snprintf(path, sizeof(path), "/v1/session/destroy/%s", session);
    EXPECT_PICK("/v1/session/list", "Name", "of ann");

    as_user("bob", "{'prefix':'s/bob/','allow':['read','write','lock']}");
    const char *bob = consul_token;
    EXPECT_PICK("/v1/session/list", "Name", "");
    catalog_put_gets(path, "", 403, DENIED);
    consul_token = ann;
    consul_expect_lock("s/ann/1", "acquire", session, "", "true");
    consul_token = bob;
    catalog_put_gets(path, "", 403, DENIED);
    char renewal[96];
    snprintf(renewal, sizeof(renewal), "/v1/session/renew/%s", session);
    catalog_put_gets(renewal, "", 403, DENIED);
    as_root();
    consul_expect_lock("s/root/1", "acquire", session, "", "true");
    consul_token = ann; /* That takes nothing from her */
    catalog_put_gets(renewal, "", 200, "of ann");
    consul_token = bob;

    struct consul_poll poll;
    consul_poll_start(&poll, "/v1/session/list", catalog_index_of("/v1/session/list"));
    rights_do(&rights, "DELETE", "/users/bob", NULL);
    consul_poll_end(&poll, 403, "ACL not found");

    as_root();
    EXPECT_PICK("/v1/session/list", "User", "ann");
    consul_token = ann;
    consul_session_end(session);
    as_root();
}

/* ---- Services ---- */

#define WEB "{'service':'web','allow':['read','write']}"

static void services_register(void)
{
    as_root();
    catalog_register("{'Name':'web'}");
    catalog_register("{'Name':'Vault','Check':{'CheckID':'v','TTL':'1h','Status':'passing'}}");
    catalog_put("/v1/catalog/register",
                "{'Node':'safe','ID':'11111111-1111-1111-1111-111111111111',"
                "'Address':'10.0.0.1','Service':{'Service':'vault'}}");
}

TEST(nobody_takes_the_place_of_another_service)
{
    static const char *const refused[][2] = {
        {"/v1/agent/service/register", "{'Name':'VAULT','ID':'new'}"},
        {"/v1/agent/service/register", "{'Name':'web','ID':'vault'}"},
        {"/v1/agent/service/register", "{'Name':'web','Check':{'CheckID':'V','TTL':'1h'}}"},
        {"/v1/agent/maintenance?enable=true", ""},
        {"/v1/catalog/register",
         "{'Node':'safe','Address':'10.6.6.6','Service':{'Service':'web'}}"},
        {"/v1/catalog/register",
         "{'Node':'new','Address':'a','ID':'11111111-1111-1111-1111-111111111111'}"},
        {"/v1/catalog/register",
         "{'Node':'10.0.0.5','Address':'10.6.6.6','Service':{'Service':'web'}}"},
        {"/v1/catalog/register",
         "{'Node':'10.0.0.5','Address':'10.0.0.5','Check':{'Name':'down'}}"},
    };
    services_register();
    const char *members = catalog_pick("/v1/catalog/service/consul", "Node");
    char member[160];
    snprintf(member, sizeof(member), "{'Node':'%.*s','Address':'10.6.6.6','SkipNodeUpdate':true}",
             (int)strcspn(members, " "), members);
    as_user("ann", WEB);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        catalog_put_gets(refused[i][0], refused[i][1], 403, DENIED);
    }
    catalog_put_gets("/v1/catalog/register", member, 403, DENIED);
    catalog_register("{'Name':'WEB','ID':'second','Check':{'TTL':'1h'}}");
    catalog_put("/v1/agent/service/deregister/second", "");
    catalog_put_gets("/v1/agent/service/deregister/second", "", 404, "Unknown service");
}

TEST(each_user_gets_an_answer_of_its_own)
{
    services_register();
    const char *cid =
        rights_user(&rights, "cid", "{'grants':[{'service':'vault','allow':['read']}]}");
    EXPECT_PICK("/v1/agent/services", "*.Service", "Vault web");
    as_user("ann", WEB);
    EXPECT_PICK("/v1/agent/services", "*.Service", "web");
    EXPECT_PICK("/v1/agent/services?filter=Service!=none", "*.Service", "web");
    EXPECT_PICK("/v1/catalog/nodes", "Node", "127.0.0.1");
    EXPECT_PICK("/v1/catalog/node/safe", "", "null");
    assert_true(says_filtered("/v1/health/service/absent") &&
                !says_filtered("/v1/health/service/web"));
    consul_token = cid;
    EXPECT_PICK("/v1/agent/services", "*.Service", "Vault");
    as_user("cid", WEB);
    EXPECT_PICK("/v1/agent/services", "*.Service", "web");
}

TEST(an_old_index_does_not_tell_a_hidden_service_from_an_absent_one)
{
    as_user("ann", WEB);
    const uint64_t index = catalog_index_of("/v1/health/service/late");
    root_put("/v1/catalog/register", "{'Node':'late','Address':'a','Service':{'Service':'late'}}");
    char hidden[96], absent[96];
    snprintf(hidden, sizeof(hidden), "/v1/health/service/late?wait=20ms&index=%llu",
             (unsigned long long)index);
    snprintf(absent, sizeof(absent), "/v1/health/service/never?wait=20ms&index=%llu",
             (unsigned long long)index);
    assert_int_equal(catalog_index_of(hidden), catalog_index_of(absent));
}

TEST(a_hidden_check_binds_no_session)
{
    services_register();
    as_user("ann", WEB ",{'prefix':'l/','allow':['lock']}");
    catalog_put_gets("/v1/session/create", "{'Checks':['v']}", 500, "Missing check 'v'");
    as_user("ann", "{'service':'vault','allow':['read']},{'prefix':'l/','allow':['lock']}");
    consul_session_end(consul_session_new("{'Checks':['v']}"));
}

TEST(a_query_of_services_wakes_for_readable_ones_and_for_its_rights)
{
    services_register();
    as_user("ann", WEB);
    struct consul_poll poll;
    consul_poll_start(&poll, "/v1/catalog/nodes", catalog_index_of("/v1/catalog/nodes"));
    root_put("/v1/catalog/register",
             "{'Node':'other','Address':'a','Service':{'Service':'vault'}}");
    root_put("/v1/catalog/register", "{'Node':'other','Address':'a','Service':{'Service':'web'}}");
    consul_poll_end(&poll, 200, "\"other\"");

    const char *const path = "/v1/health/service/vault";
    consul_poll_start(&poll, path, catalog_index_of(path));
    as_user("ann", "{'service':'vault','allow':['read']}");
    consul_poll_end(&poll, 200, "\"safe\"");
    consul_poll_start(&poll, path, catalog_index_of(path));
    as_user("ann", "");
    root_put("/v1/catalog/deregister", "{'Node':'other'}");
    consul_poll_end(&poll, 403, DENIED);
}
