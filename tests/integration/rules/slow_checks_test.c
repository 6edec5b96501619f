/* Real processes: slow checks and frequent changes of rules are refused, and the operator sees it. */
#include "lib/etcd_ask.h"
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OWNS(prefix) "{'grants':[{'prefix':'" prefix "','allow':['read','write','schema']}]}"
#define AS(user)     NODE(cluster, 0, .token = (user))
/* At each character, this pattern reads all earlier ones again. */
#define SLOW_RULE "{'prefix':'shop/','format':'yaml','schema':{'pattern':'^(?:(*sr:.+?)!|a+$)'}}"
#define TOO_SLOW  "checking the value takes more than 1 s of processor time"

static struct cluster *cluster;
static struct rights rights;
static const char *shop, *bank;
static char long_text[100001];

static int set_up(void **state)
{
    cluster = cluster_start(1, (const char *const[]){"--request-timeout=2m", NULL});
    rights_open(&rights, cluster_address(cluster, 0));
    shop = rights_user(&rights, "shop", OWNS("shop/"));
    bank = rights_user(&rights, "bank", OWNS("bank/"));
    memset(long_text, 'a', sizeof(long_text) - 1);
    return 0;
}

static void expect_metric(const char *name, unsigned value)
{
    char line[96];
    snprintf(line, sizeof(line), "~\n%s %u\n", name, value);
    expect(AS(rights.root), "GET /metrics", 200, line);
}

TEST_WITH(a_slow_check_is_refused_in_each_api, set_up, cluster_teardown)
{
    char *etcd_body;
    expect(AS(shop), "PUT /rules/shop/ " SLOW_RULE, 200, "");
    expect(AS(shop), "PUT /key/shop/a?dry_run %s", 422, "~" TOO_SLOW, long_text);
    assert_string_equal(answered_text("error.rule"), "shop/");
    expect(AS(shop), "PUT /v1/kv/shop/a %s", 400, "~" TOO_SLOW, long_text);
    assert_true(asprintf(&etcd_body, "{'key#1': <shop/a>, 'value#2': <%s>}", long_text) > 0);
    const struct etcd_reply reply =
        etcd_ask(cluster_address(cluster, 0), shop, "/v3/kv/put", etcd_body);
    free(etcd_body);
    assert_int_equal(reply.code, 3);
    assert_non_null(strstr(reply.error, TOO_SLOW));

    expect(AS(shop), "GET /key/shop/a", 404, "");
    expect(AS(shop), "PUT /key/shop/a aaa", 200, "");
    expect_metric("tierkv_form_too_slow_total", 3);
    cluster_wait_logged(cluster, 0, "rule=shop/ team=shop", 1);
    cluster_stop(cluster);
}

TEST_WITH(many_slow_values_of_one_write_are_refused, set_up, cluster_teardown)
{
    static char operations[400 * 2048];
    size_t n = 0;
    for (int i = 0; i < 20; i++) {
        expect(AS(shop), "PUT /rules/shop/%d " SLOW_RULE, 200, "", i);
    }
    for (int i = 0; i < 400; i++) {
        n += (size_t)snprintf(operations + n, sizeof(operations) - n,
                              "%s{\"put\":\"shop/%d\",\"value\":\"%.2000s\"}", i > 0 ? "," : "", i,
                              long_text);
    }
    expect(AS(shop), "POST /txn {'then':[%s]}", 422, "~all values of the request", operations);
    assert_string_equal(answered_text("error.code"), "checks_too_slow");
    assert_null(strstr(answered_text("error.message"), "breaks rule"));
    cluster_stop(cluster);
}

TEST_WITH(a_schema_that_compiles_for_long_is_refused, set_up, cluster_teardown)
{
    static const char range[] = "[a-\U0010ffff]";
    static char ranges[6000 * sizeof(range)];
    for (char *at = ranges; at + sizeof(range) < ranges + sizeof(ranges);) {
        at = stpcpy(at, range);
    }
    expect(AS(rights.root),
           "PUT /rules/all {'prefix':'','format':'json','schema':{'pattern':'(?i)%s'}}", 400,
           "~compiling takes more than", ranges);
    expect_metric("tierkv_form_too_slow_total", 1);
    cluster_stop(cluster);
}

TEST_WITH(only_the_team_that_changes_its_rules_too_often_must_wait, set_up, cluster_teardown)
{
    static const char change[] = "PUT /rules/%s?dry_run {'prefix':'%s','format':'json'}";
    unsigned n = 0;
    while (ask(AS(shop), change, "shop/", "shop/") == 200) {
        assert_in_range(++n, 1, 20000);
    }
    assert_true(n >= 600);
    assert_int_equal(answer.status, 429);
    assert_non_null(strcasestr(answer.headers, "retry-after: 1"));
    expect_metric("tierkv_rule_changes_limited_total", 1);

    setenv("TIERKV_TOKEN", shop, 1);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster),
                         "rule", "set", "shop/", "--format", "json", NULL);
    unsetenv("TIERKV_TOKEN");
    assert_int_equal(result.status, 0);
    process_result_free(&result);

    expect(AS(bank), change, 200, "", "bank/", "bank/");
    for (unsigned i = 0; i < 2 * n; i++) {
        expect(AS(rights.root), change, 200, "", "all/", "all/");
    }
    cluster_wait_logged(cluster, 0, "changes its rules too often\" team=shop", 1);
    cluster_stop(cluster);
}
