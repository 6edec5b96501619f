/* Real processes: POST /check/schemas and POST /check/quotas judge a set of changes as a whole. The
 * tests share one node, and each has its own prefix. */
#include "lib/expect.h"
#include "lib/rights.h"
#include "lib/test.h"

#include <stdio.h>
#include <string.h>

#define AS(token_) NODE(cluster, 0, .token = (token_))
#define ROOT       AS(rights.root)
#define FITS       "{'fits':true}"

static struct cluster *cluster;
static struct rights rights;

static int set_up(void **state)
{
    cluster = cluster_start(1, (const char *const[]){NULL});
    cluster_wait_leader(cluster);
    rights_open(&rights, cluster_address(cluster, 0));
    return 0;
}

TEST_GROUP(set_up, cluster_teardown);

static void schema_set(const char *name)
{
    expect(ROOT,
           "PUT /rules/%s {'prefix':'%s/','format':'json','schema':{'required':['port'],"
           "'properties':{'port':{'type':'integer'},'host':{'type':'string'}}}}",
           200, "", name, name);
}

/* Sets a limit, and waits until the usage is counted. */
static void quota_set(const char *name, const char *limit)
{
    expect(ROOT, "PUT /rules/%s {'prefix':'%s/',%s}", 200, "", name, name, limit);
    eventually(ROOT, "GET /rules/%s", 200, "~usage", name);
}

/* Sends the step that follows the last response. */
static void step_follow(const char *flags, const char *keys, const char *expected)
{
    const char *next = strstr(answer.body, "\"next\":\"");
    char cursor[512] = "";

    assert_non_null(next);
    (void)sscanf(next, "\"next\":\"%511[^\"]", cursor);
    expect(ROOT, "POST /check/quotas?next=%s%s {'keys':[%s]}", 200, expected, cursor, flags, keys);
}

TEST(changes_must_not_add_a_violation_to_a_document)
{
    expect(ROOT, "POST /key {'a/port':'80','a/host':'db'}", 200, "");
    schema_set("a");
    expect(ROOT, "POST /check/schemas {'keys':[{'key':'a/host'}]}", 200, FITS);
    expect(ROOT, "POST /check/schemas {'keys':[{'key':'a/port'},{'key':'a/host','value':'x'}]}",
           200, "{'fits':false,'rule':'a','pointer':'','unchecked':false}");
    assert_true(answered("~required"));
    expect(ROOT, "POST /check/schemas?rule=other {'keys':[{'key':'a/port'}]}", 200, FITS);
    expect(ROOT, "POST /check/schemas {'keys':[{'key':'a/host','value':'x'}]}", 200, FITS);
    expect(ROOT, "POST /check/schemas?replaces=a/ {'keys':[{'key':'a/host','value':'x'}]}", 200,
           "{'fits':false,'with_stored':false}");
    expect(ROOT, "GET /key/a/port?raw", 200, "=80");
}

TEST(a_repeated_key_is_refused)
{
    expect(ROOT, "POST /check/schemas {'keys':[{'key':'k','value':'1'},{'key':'k'}]}", 400,
           "~twice");
    expect(ROOT, "POST /check/quotas {'keys':[{'key':'k'},{'key':'l'},{'key':'k'}]}", 400,
           "~twice");
}

TEST(only_a_strict_check_counts_old_violations_and_unreadable_documents)
{
    const char *part =
        rights_user(&rights, "part", "{'grants':[{'prefix':'b/host','allow':['write']}]}");

    expect(ROOT, "PUT /key/b/host db", 200, "");
    schema_set("b");
    expect(ROOT, "POST /check/schemas {'keys':[{'key':'b/host','value':'x'}]}", 200, FITS);
    expect(ROOT, "POST /check/schemas?strict {'keys':[{'key':'b/host','value':'x'}]}", 200,
           "{'fits':false,'unchecked':false}");
    expect(AS(part), "POST /check/schemas {'keys':[{'key':'b/host','value':'x'}]}", 200, FITS);
    expect(AS(part), "POST /check/schemas?strict {'keys':[{'key':'b/host','value':'x'}]}", 200,
           "{'fits':false,'unchecked':true}");
    expect(AS(part), "POST /check/quotas {'keys':[{'key':'b/host','size':1}]}", 403, "");
}

TEST(the_cursor_adds_up_the_steps)
{
    expect(ROOT, "PUT /key/c/z 1", 200, "");
    quota_set("c", "\"keys\":2");
    expect(ROOT, "POST /check/quotas?more {'keys':[{'key':'c/a','size':1}]}", 200,
           "{'fits':true,'deletes_first':false}");
    step_follow("&more", "{\"key\":\"c/b\",\"size\":1}", "{'fits':true,'deletes_first':true}");
    step_follow("", "{\"key\":\"c/z\"}", FITS);

    expect(ROOT, "POST /check/quotas?more {'keys':[{'key':'c/a','size':1}]}", 200, FITS);
    step_follow("&more", "{\"key\":\"c/b\",\"size\":1},{\"key\":\"c/z\",\"size\":9}", FITS);
    step_follow("", "", "{'fits':false,'rule':'c','message':'they reach 3 keys of 2'}");
}

/* Each key takes 39 bytes and its value. The total fits, but no order of the steps does. */
TEST(a_later_put_frees_no_space_for_an_earlier_one)
{
    expect(ROOT, "POST /key {'d/a':'1','d/z':'123456789'}", 200, "");
    quota_set("d", "\"bytes\":90");
    expect(ROOT, "POST /check/quotas {'keys':[{'key':'d/z','size':1},{'key':'d/a','size':9}]}", 200,
           "{'fits':true,'deletes_first':false}");
    expect(ROOT, "POST /check/quotas?more {'keys':[{'key':'d/a','size':9}]}", 200, FITS);
    step_follow("", "{\"key\":\"d/z\",\"size\":1}", "{'message':'they reach 96 bytes of 90'}");
}

TEST(a_bad_request_is_refused)
{
    expect(ROOT, "POST /check/quotas?next=AAAA {'keys':[]}", 400, "~invalid_query");
    expect(ROOT, "POST /check/quotas {'keys':[{'key':'e','value':'1'}]}", 400, "~invalid_body");
    expect(ROOT, "POST /check/schemas {'keys':[{'key':'e','size':1}]}", 400, "~invalid_body");
    expect(ROOT, "POST /txn?assume_write {'then':[{'delete':'e'}]}", 400, "~invalid_query");
}

TEST(a_dry_run_may_assume_the_right_to_write_on_readable_keys)
{
    const char *reader =
        rights_user(&rights, "reader", "{'grants':[{'prefix':'f/','allow':['read']}]}");

    schema_set("f");
    expect(AS(reader), "POST /txn?dry_run {'then':[{'put':'f/port','value':'1'}]}", 403, "");
    expect(AS(reader), "POST /txn?dry_run&assume_write {'then':[{'put':'f/port','value':'1'}]}",
           200, "{'succeeded':true}");
    expect(AS(reader), "POST /txn?dry_run&assume_write {'then':[{'put':'f/port','value':'x'}]}",
           422, "");
    expect(AS(reader), "POST /txn?dry_run&assume_write {'then':[{'delete':'g'}]}", 403, "");
    expect(ROOT, "GET /key/f/port", 404, "");
}
