/* Real processes: teams with the right schema set the rules of their own prefixes, and no
 * others. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/rights.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES   (TEMP_FOLDER_PATH_BYTES + 32)
#define OWNS(prefix) "{'prefix':'" prefix "','allow':['read','write','schema']}"
#define NUMBERS      "'format':'json','schema':{'type':'number'}"
#define AS(user)     NODE(cluster, 0, .token = (user))

static struct cluster *cluster;
static struct rights rights;
static const char *shop, *bank;
static char trail[PATH_BYTES];

static const char *team_add(const char *name, const char *grants)
{
    return rights_user(&rights, name, textf("{'grants':[%s]}", grants));
}

static int set_up(void **state)
{
    temp_folder_set_up(state);
    snprintf(trail, sizeof(trail), "%s/trail", temp_folder);
    cluster = cluster_start(1, (const char *const[]){textf("--audit-log=%s", trail), NULL});
    rights_open(&rights, cluster_address(cluster, 0));
    shop = team_add("shop", OWNS("shop/"));
    bank = team_add("bank", OWNS("bank/"));
    return 0;
}

static int tear_down(void **state)
{
    return cluster_teardown(state) | temp_folder_tear_down(state);
}

/* A dry run must get the same refusal. */
static void expect_refused(const char *user, const char *name, const char *body, long status,
                           const char *wanted)
{
    const char *method = *body != '\0' ? "PUT" : "DELETE", *space = *body != '\0' ? " " : "";
    char *json = rights_quoted(body);
    expect(AS(user), "%s /rules/%s?dry_run%s%s", status, wanted, method, name, space, json);
    expect(AS(user), "%s /rules/%s%s%s", status, wanted, method, name, space, json);
    free(json);
}

static void expect_out_of_reach(const char *user, const char *name, const char *own_prefix,
                                const char *wanted)
{
    char body[64];
    snprintf(body, sizeof(body), "{'prefix':'%s','format':'yaml'}", own_prefix);
    expect_refused(user, name, body, 403, wanted);
    expect_refused(user, name, "", 403, wanted);
}

TEST_WITH(two_teams_change_neither_each_others_rules_nor_the_administrators, set_up, tear_down)
{
    const char *users[] = {shop, bank}, *prefixes[] = {"shop/", "bank/"};
    rights_do(&rights, "PUT", "/rules/all", "{'prefix':'','suffix':'.json','format':'json'}");
    for (size_t i = 0; i < 2; i++) {
        expect(AS(users[i]), "PUT /rules/%s {'prefix':'%s'," NUMBERS "}", 200, "", prefixes[i],
               prefixes[i]);
        expect(AS(rights.root), "PUT /rules/%sroom {'prefix':'%s','keys':9,'secret':true}", 200, "",
               prefixes[i], prefixes[i]);
        expect(AS(rights.root), "PUT /rules/%sform {'prefix':'%s','format':'json'}", 200, "",
               prefixes[i], prefixes[i]);
    }
    for (size_t i = 0; i < 2; i++) {
        static const char *const demands[] = {"'bytes':1", "'keys':1", "'secret':true",
                                              "'write_bytes_per_second':1"};
        const char *user = users[i], *own = prefixes[i], *other = prefixes[1 - i];
        const char *beyond[] = {other, "", ".rollout/shop/", "shop", "bank"};
        char text[64];
        expect_out_of_reach(user, other, own, "~lacks the right admin for this, or schema");
        expect_out_of_reach(user, "all", own, "~lacks the right");
        expect_out_of_reach(user, "absent", own, "~lacks the right");
        snprintf(text, sizeof(text), "%sroom", own);
        expect_out_of_reach(user, text, own, "~is an administrator`s");
        snprintf(text, sizeof(text), "%sform", own);
        expect_out_of_reach(user, text, own, "~is an administrator`s");
        for (size_t k = 0; k < sizeof(beyond) / sizeof(*beyond); k++) {
            snprintf(text, sizeof(text), "{'prefix':'%s','format':'env'}", beyond[k]);
            expect_refused(user, own, text, 403, "~reaches beyond");
        }
        for (size_t k = 0; k < sizeof(demands) / sizeof(*demands); k++) {
            snprintf(text, sizeof(text), "{'prefix':'%s','format':'env',%s}", own, demands[k]);
            expect_refused(user, own, text, 403, "~needs the right admin");
        }
    }
    expect(AS(rights.root), "GET /rules", 200, "{'version':7}");
    expect(AS(shop), "GET /rules", 200,
           "{'rules':[{'name':'all'},{'name':'shop/','team':'shop'},{},{}]}");
    expect(AS(bank), "PUT /key/bank/a.json []", 422, "{'error':{'rule':'bank/'}}");
    expect(AS(rights.root), "PUT /key/bankers/a.json []", 200, "");
    expect(AS(bank), "DELETE /rules/bank/", 200, "");
    expect(AS(bank), "PUT /key/bank/a.json []", 200, "");
    expect(AS(shop), "PUT /key/shop/a.json []", 422, "");
    cluster_stop(cluster);
}

TEST_WITH(a_longer_prefix_weakens_no_rule_above_it, set_up, tear_down)
{
    const char *cart = team_add("cart", OWNS("shop/cart/"));
    rights_do(&rights, "PUT", "/rules/all", "{'prefix':'','format':'json'}");
    expect(AS(shop), "PUT /rules/shop/cart/wide {'prefix':'shop/'," NUMBERS "}", 200, "");
    expect(AS(cart), "PUT /rules/shop/cart/ {'prefix':'shop/cart/','format':'yaml','schema':true}",
           200, "");
    expect(AS(cart), "PUT /key/shop/cart/a a: 1", 422, "{'error':{'rule':'all'}}");
    expect(AS(cart), "PUT /key/shop/cart/a {'a':1}", 422, "{'error':{'rule':'shop/cart/wide'}}");
    expect_out_of_reach(cart, "shop/cart/wide", "shop/cart/", "~reaches beyond");
    expect_refused(shop, "shop/cart/x", "{'prefix':'shop/y/','format':'env'}", 400,
                   "~invalid_name");
    expect(AS(shop), "DELETE /rules/shop/cart/", 200, "");
    cluster_stop(cluster);
}

TEST_WITH(a_team_loses_a_rule_to_an_administrator_or_with_its_right, set_up, tear_down)
{
    expect(AS(shop), "PUT /rules/shop/ {'prefix':'shop/','format':'json','team':'bank'}", 200, "");
    expect(AS(shop), "GET /rules/shop/", 200, "{'team':'shop'}");
    rights_do(&rights, "PUT", "/rules/shop/", "{'prefix':'shop/','format':'json','team':'shop'}");
    expect_out_of_reach(shop, "shop/", "shop/", "~is an administrator`s");
    rights_do(&rights, "DELETE", "/rules/shop/", NULL);
    expect(AS(shop), "PUT /rules/shop/ {'prefix':'shop/','format':'json'}", 200, "");

    team_add("shop", "{'prefix':'shop/','allow':['read','write','watch','lock']}");
    expect_out_of_reach(shop, "shop/", "shop/", "~lacks the right");
    expect(AS(shop), "PUT /key/shop/a broken", 422, "");
    cluster_stop(cluster);
}

TEST_WITH(the_right_needs_a_prefix_and_read, set_up, tear_down)
{
    expect(AS(rights.root), "PUT /roles/r {'grants':[{'prefix':'a/','allow':['write','schema']}]}",
           400, "~must allow read");
    expect(AS(rights.root), "PUT /roles/r {'grants':[{'key':'a','allow':['read','schema']}]}", 400,
           "~needs a prefix");
    expect(AS(rights.root), "PUT /roles/r {'allow':['schema']}", 400, "");
    expect(AS(rights.root), "GET /roles/shop", 200, "{'grants':[" OWNS("shop/") "]}");
    cluster_stop(cluster);
}

TEST_WITH(more_roles_or_prefixes_give_a_team_no_larger_share, set_up, tear_down)
{
    const char *twin = team_add("twin", OWNS("shop/"));
    team_add("shop", OWNS("shop/") "," OWNS("shop/0/") "," OWNS("test/"));
    for (int i = 0; i < 100; i++) {
        expect(AS(shop), "PUT /rules/shop/%d/ {'prefix':'shop/%d/','format':'json'}", 200, "", i,
               i);
    }
    expect_refused(shop, "shop/0/a", "{'prefix':'shop/0/','format':'env'}", 409, "~a team may");
    expect_refused(shop, "test/", "{'prefix':'test/','format':'env'}", 409, "~a team may");
    expect_refused(twin, "shop/", "{'prefix':'shop/','format':'env'}", 409, "~a team may");
    expect(AS(twin), "PUT /rules/shop/7/ {'prefix':'shop/7/','format':'env'}", 200, "");
    expect(AS(bank), "PUT /rules/bank/ {'prefix':'bank/','format':'env'}", 200, "");
    rights_do(&rights, "PUT", "/rules/shop/", "{'prefix':'shop/','keys':9}");
    cluster_stop(cluster);
}

TEST_WITH(only_an_administrator_may_set_a_schema_that_compiles_slowly, set_up, tear_down)
{
    static const char request[] = "PUT /rules/shop/?dry_run {'prefix':'shop/','format':'json',"
                                  "'schema':{'pattern':'%s%s%s%s%s%s'}}";
    static const char *const wide[] = {"[a-\\\\u{10ffff}]", "[a-\U0010ffff]"};
    for (size_t i = 0; i < 2; i++) {
        const char *range = wide[i];
        expect(AS(shop), request, 400, "~compile quickly", "(?si)", range, range, range, range,
               range);
        expect(AS(shop), request, 200, "", "(?:i)", range, range, range, range, range);
        expect(AS(shop), request, 200, "", "(?i)[a-zäöü]", range, "", "", "", "");
        expect(AS(rights.root), request, 200, "", "(?si)", range, range, range, range, range);
    }
    cluster_stop(cluster);
}

static bool trail_has(const char *text)
{
    char *lines = whole_file_read(trail, NULL), *wanted = rights_quoted(text);
    const bool has = strstr(lines, wanted) != NULL;
    free(wanted);
    free(lines);
    return has;
}

TEST_WITH(the_audit_trail_names_team_and_user_and_shows_refusals, set_up, tear_down)
{
    expect_refused(shop, "shop/", "{'prefix':'','format':'env'}", 403, "");
    expect(AS(shop), "PUT /rules/shop/ {'prefix':'shop/','format':'env'}", 200, "");
    expect(AS(shop), "DELETE /rules/shop/", 200, "");
    WAIT_UNTIL(trail_has("'rule_remove','name':'shop/','team':'shop','user':'shop'"));
    assert_true(trail_has("'prefix':'shop/','format':'env','team':'shop','user':'shop'"));
    WAIT_UNTIL(trail_has("'forbidden'") && trail_has("/rules/shop/"));
    cluster_stop(cluster);
}

TEST_WITH(a_backup_keeps_whose_a_rule_is, set_up, tear_down)
{
    char file[PATH_BYTES];
    expect(AS(shop), "PUT /rules/shop/ {'prefix':'shop/'," NUMBERS "}", 200, "");
    rights_do(&rights, "PUT", "/rules/shop/form", "{'prefix':'shop/','format':'json'}");
    snprintf(file, sizeof(file), "%s/backup", temp_folder);
    setenv("TIERKV_TOKEN", rights.root, 1);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster),
                         "backup", file, NULL);
    unsetenv("TIERKV_TOKEN");
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    cluster_stop(cluster);

    cluster = cluster_start(1, (const char *const[]){textf("--restore=%s", file), NULL});
    eventually(AS(shop), "DELETE /rules/shop/form", 403, "~is an administrator`s");
    expect(AS(shop), "GET /rules/shop/", 200, "{'team':'shop'," NUMBERS "}");
    expect(AS(shop), "DELETE /rules/shop/", 200, "");
    cluster_stop(cluster);
}
