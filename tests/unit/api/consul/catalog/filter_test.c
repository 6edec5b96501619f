/* Filters on a small catalog: what they select, how they are refused, and where their work ends. */
#include "api/consul/catalog/filter.h"

#include "api/consul/catalog/registration.h"
#include "api/consul/decode.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct catalog_txn txn;

/* In the body ' stands for ". */
static void body_register(const char *body)
{
    h2o_mem_pool_t pool;
    h2o_mem_init_pool(&pool);
    struct builder builder = {.pool = &pool};
    const h2o_iovec_t json = h2o_strdup(&pool, body, SIZE_MAX);
    for (char *quote = json.base; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    registration_in_catalog(&builder, decode_body(&builder, json));
    assert_int_equal(builder.status, 0);
    for (size_t i = 0; i < builder.steps.size; i++) {
        const struct catalog_item item = builder_step_item(&builder, i);
        assert_int_equal(catalog_txn_step(&txn, builder_step_verb(&builder, i), &item),
                         CATALOG_ACCEPTED);
    }
    h2o_mem_clear_pool(&pool);
}

static int set_up(void **state)
{
    body_register("{'Node':'a','Address':'10.0.0.1','TaggedAddresses':{'lan':'l','x/~':'y'},"
                  "'NodeMeta':{'rack':'r1'},'Service':{'Service':'web','ID':'1','Port':80,"
                  "'Tags':['blue','ç x'],'Meta':{'v':'1.2','a-b':'v'},'EnableTagOverride':true,"
                  "'TaggedAddresses':{'wan':{'Address':'w','Port':8}}},'Checks':["
                  "{'Name':'disk','Status':'warning'},"
                  "{'Name':'up','ServiceID':'1','Status':'passing'}]}");
    body_register("{'Node':'b','Address':'10.0.0.2','Service':{'Service':'web','ID':'2','Port':81,"
                  "'Tags':['green'],'Meta':{'v':'2'},'Weights':{'Passing':5}},"
                  "'Check':{'Name':'up','ServiceID':'2','Status':'passing'}}");
    body_register("{'Node':'c','Address':'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!',"
                  "'Service':{'Service':'web','ID':'3'}}");
    return 0;
}

static int tear_down(void **state)
{
    catalog_txn_free(&txn);
    return 0;
}

static bool node_note(void *context, const struct catalog_match *match)
{
    char *nodes = context;
    nodes[strlen(nodes)] = *match->node->node;
    return true;
}

/* The nodes of the matches, or the error. Valid until the next call. */
static const char *selected(enum catalog_subject subject, enum render_shape shape, const char *text)
{
    static char result[512];
    h2o_mem_pool_t pool;
    h2o_mem_init_pool(&pool);
    struct builder builder = {.pool = &pool};
    const struct catalog_query query = {
        .subject = subject,
        .name = "web",
        .condition = filter_new(&builder, h2o_iovec_init(text, strlen(text)), shape, "dc1")};
    memset(result, 0, sizeof(result));
    catalog_select(&txn.catalog, &query, node_note, result);
    if (builder.status != 0 || !filter_pass_end(query.condition)) {
        snprintf(result, sizeof(result), "%s", builder.status == 400 ? builder.error : "exhausted");
    }
    h2o_mem_clear_pool(&pool);
    return result;
}

static const char *healthy(const char *text)
{
    return selected(CATALOG_OF_HEALTH, RENDER_HEALTH, text);
}

TEST_GROUP(set_up, tear_down)

TEST(each_operator_selects_as_in_consul)
{
    static const char *const cases[][2] = {
        {"Service.ID == 1", "a"},
        {"Service.ID!=\"1\"", "bc"},
        {"Service.Port == 81", "b"},
        {"Service.Port != `80`", "bc"},
        {"Service.Port == -1", ""},
        {"Service.Weights.Passing == 5", "b"},
        {"Service.EnableTagOverride == true", "a"},
        {"Service.EnableTagOverride != true", "bc"},
        {"blue in Service.Tags", "a"},
        {"blu in Service.Tags", ""},
        {"\"\\u00e7 x\" not in Service.Tags", "bc"},
        {"Service.Tags contains green", "b"},
        {"Service.Tags not contains green", "ac"},
        {"Service.Tags is empty", "c"},
        {"Service.Meta is not empty", "ab"},
        {"v in Service.Meta", "ab"},
        {"\"1.2\" in Service.Meta", ""},
        {"\"0.0\" in Node.Address", "ab"},
        {"Service.Meta.v == 1.2", "a"},
        {"Service[\"Meta\"][ `a-b` ] == v", "a"},
        {"Service.Meta.v != 2", "ac"},
        {"Service.Meta.v == \"\"", ""},
        {"Service.Meta.v not contains 2", "c"},
        {"Service.Meta.v matches `^\\d$`", "b"},
        {"Service.Meta.v not matches \"^1\"", "bc"},
        {"Node.Node matches `^\\x{62}$`", "b"},
        {"Node.Node matches `(?i)^[AB]\\z`", "ab"},
        {"Node.Meta.rack == r1 and Node.Datacenter == dc1", "a"},
        {"Node.TaggedAddresses.lan == l", "a"},
        {"lan not in Node.TaggedAddresses", "bc"},
        {"Service.TaggedAddresses is empty", "bc"},
        {"Service.TaggedAddresses.wan.Port == 8", "a"},
        {"Service.TaggedAddresses.wan.Port == 0", ""},
        {"Service.TaggedAddresses.wan.Address != w", "bc"},
        {"Service.Kind == \"\" and Service.Connect.Native == false", "abc"},
        {"Checks.Status == passing", "ab"},
        {"Checks.Status != passing", "a"},
        {"not Checks.Status != passing", "bc"},
        {"Checks.ServiceName == \"\"", "a"},
        {"green in Checks.ServiceTags", "b"},
        {"Checks is empty", "c"},
        {"\"/Service/Meta/v\" == 2 or blue in \"/Service/Tags\"", "ab"},
        {"\"/Node/TaggedAddresses/x~1~0\" is not empty", "a"},
        {"\"/Service/ID\" not in Service.Tags and any not in Service.Tags", "abc"},
        {"any Service.Tags as t { t matches `^g` }", "b"},
        {"all Service.Tags as t {t != blue}", "bc"},
        {"not all Service.Tags as i, _ { i == 0 }", "a"},
        {"any Service.Meta as k { k == `a-b` }", "a"},
        {"any \"/Service/Meta\" as k, v { k == v and \"/v\" == 2 }", "b"},
        {"all Checks as c { c.Status == passing }", "bc"},
        {"any Checks as c { c.Name == up and c.Status == warning }", ""},
        {"any Checks as i, c { i == 1 and blue in c.ServiceTags and Node.Node == a }", "a"},
        {"any Checks as c { any Checks as d { c.Name == up and d.Name == disk } }", "a"},
        {"Checks is not empty", "ab"},
        {"Node.Node == a or Node.Node == b and Service.Port == 0", "a"},
        {"(Node.Node == a or Node.Node == b) and Service.Port == 81", "b"},
        {"not Node.Node == a and not not\n(not(Node.Node == b))", "c"},
        {"not (Node.Node == a or Node.Node == b) or notable in Service.Tags", "c"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (strcmp(healthy(cases[i][0]), cases[i][1]) != 0) {
            fail_msg("%s selects %s", cases[i][0], healthy(cases[i][0]));
        }
    }
}

TEST(each_kind_of_answer_has_its_own_selectors)
{
    assert_string_equal(selected(CATALOG_OF_NODES, RENDER_NODES, "rack in Meta"), "a");
    assert_string_equal(selected(CATALOG_OF_INSTANCES, RENDER_INSTANCES, "ServiceMeta.v == 2"),
                        "b");
    assert_string_equal(selected(CATALOG_OF_SERVICES, RENDER_NAMES, "NodeMeta is empty"), "bc");
    assert_string_equal(selected(CATALOG_OF_CHECKS, RENDER_CHECKS, "Name == up"), "ab");
    assert_string_equal(selected(CATALOG_OF_SERVICE_CHECKS, RENDER_CHECKS, "ServiceID == 2"), "b");
}

TEST(a_refusal_names_its_place)
{
    static const char *const cases[][2] = {
        {" ", "byte 2: expected a comparison"},
        {"Node.Node == a and Service.Prot == 1",
         "byte 20: unknown selector Service.Prot; the names"},
        {"Service.Meta.v.x == 1", "byte 1: unknown selector Service.Meta.v.x"},
        {"Service.Port = 1", "byte 14: expected ==, !="},
        {"Service.Port ==", "byte 16: expected a value"},
        {"Service.Port == http", "byte 17: expected an integer"},
        {"Service.EnableTagOverride == yes", "byte 30: expected true or false"},
        {"Service.Tags == a", "byte 1: a list or a map takes only"},
        {"1 in Service.Port", "byte 1: a number or a boolean takes only"},
        {"Service is empty", "byte 1: the selector is an object"},
        {"Service.TaggedAddresses.wan == w", "byte 1: the selector is an object"},
        {"\"/Service/Prot\" == 1", "byte 1: unknown selector \"/Service/Prot\""},
        {"\"/Service/Tags/0\" == a", "byte 1: an index into a list is not supported"},
        {"Service.Meta is nil", "byte 14: is nil is not supported"},
        {"any Node.TaggedAddresses as k { k == a }", "byte 5: any and all are supported only"},
        {"any Checks as c { all c.ServiceTags as t { t == a } }", "byte 23: any and all are"},
        {"any Service.Tags { t == a }", "byte 18: expected as"},
        {"any Service.Tags as t { t == a", "byte 31: expected and, or, or }"},
        {"any Service.Tags as t { t == a } or t == a", "byte 37: unknown selector t"},
        {"a in Checks", "byte 1: name a field of the checks"},
        {"Service.Meta[v] == 1", "byte 14: expected a string in quotes"},
        {"Service.ID == \"1\\", "byte 15: the string does not end"},
        {"Service.ID matches \"\\d\"", "byte 20: the string has an unknown escape"},
        {"Service.ID matches `(`", "byte 20: the pattern is no regular expression"},
        {"Service.ID matches `(abcdefgh){999}` or Service.ID matches `(abcdefgh){999}`", "pattern"},
        {"\"a\" == Service.ID", "byte 5: expected in or not in"},
        {"(Service.ID == 1", "byte 17: expected and, or, or )"},
        {"Service.ID == 1 AND", "byte 17: expected and, or, or the end"},
        {"Service.ID == `\xff`", "byte 16: it is not UTF-8"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (strstr(healthy(cases[i][0]), cases[i][1]) == NULL) {
            fail_msg("%s gets %s", cases[i][0], healthy(cases[i][0]));
        }
    }
}

TEST(length_depth_and_work_are_bounded)
{
    static char text[4098];
    memset(text, '(', 4096);
    assert_non_null(strstr(healthy(text), "byte 33: parentheses are nested"));
    text[4096] = '(';
    assert_non_null(strstr(healthy(text), "more than 4096 bytes"));
    char *end = text;
    for (int i = 0; i < 32; i++) {
        end = stpcpy(end, "any Service.Tags as t {");
    }
    stpcpy(end, "t == none }}}}}}}}}}}}}}}}}}}}}}}}}}}}}}}}");
    assert_string_equal(healthy(text), "exhausted");
    assert_string_equal(healthy("Node.Address not matches `^(a+)+$`"), "exhausted");
}
