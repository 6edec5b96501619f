/* Which keys are documents and which are settings, and how each is judged. Schemas here have ' for ". */
#include "base/form/rule.h"

#include "lib/test.h"

#include <stdlib.h>

#define WEB                                                                                        \
    "{'type':'object','required':['http'],'properties':{'name':{'type':'string'},"                 \
    "'http':{'$ref':'#/definitions/http'},'labels':{'additionalProperties':{'type':'string'}}},"   \
    "'definitions':{'http':{'required':['port','tls'],'additionalProperties':false,'properties':{" \
    "'port':{'type':'integer','minimum':1},'tls':{'type':'boolean'},'wait':{'minimum':1},"         \
    "'hosts':{'type':'array','items':{'required':['ip']}}}}}}"

static struct form_rule rule;
static uint64_t flags;

static void rule_set(enum form_syntax syntax, const char *suffix, const char *source)
{
    struct form_fault fault;

    form_schema_free(rule.schema);
    rule = (struct form_rule){.syntax = syntax, .prefix = "web/", .suffix = suffix};
    flags = 0;
    if (source != NULL) {
        char *text = strdup(source);
        assert_non_null(text);
        for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;) {
            *quote = '"';
        }
        assert_int_equal(form_schema_new(text, strlen(text), &rule.schema, &fault), FORM_FITS);
        free(text);
    }
}

/* `cause` NULL: the value fits. */
static void breaks(const char *key, const char *value, const char *pointer, const char *cause)
{
    const struct form_key put = {.key = key,
                                 .key_len = strlen(key),
                                 .value = value,
                                 .value_len = strlen(value),
                                 .flags = flags};
    struct form_fault fault = {0};
    const enum form_result result = form_rule_check(&rule, &put, &fault);

    if (cause == NULL ? result != FORM_FITS
                      : result != FORM_BROKEN || strcmp(fault.pointer, pointer) != 0 ||
                            strstr(fault.message, cause) == NULL) {
        fail_msg("%s = %s: %d at %s: %s", key, value, result, fault.pointer, fault.message);
    }
}

static void fits(const char *key, const char *value)
{
    breaks(key, value, NULL, NULL);
}

static void a_setting_must_fit_the_schema_at_its_path(void **state)
{
    for (int i = 0; i < 2; i++) {
        rule_set(FORM_YAML, i == 0 ? "" : ".yaml", WEB);
        fits("web/http/port", "80");
        fits("web/http/port", "0x50");
        fits("web/http/tls", "True");
        fits("web/name", "80");
        fits("web/name", "[a");
        fits("web/labels/kubernetes.io/name", "shop");
        fits("web/http/hosts", "[{\"ip\":1}]");
        breaks("web/http/port", "forever", "/http/port", "type integer, not string");
        breaks("web/http/port", "", "/http/port", "type integer");
        breaks("web/---2/http/port", "0", "/http/port", "at least 1");
        breaks("web/http/wait", "0", "/http/wait", "at least 1");
        breaks("web/http/prot", "80", "/http/prot", "not allowed");
        breaks("web/http/hosts", "[{}]", "/http/hosts/0", "\"ip\" is missing");
        breaks("web/name", "\xff", "", "UTF-8");
    }
}

static void other_keys_are_judged_as_before(void **state)
{
    rule_set(FORM_YAML, ".yaml", "{'properties':{'a':{}},'additionalProperties':false}");
    fits("web/logo.png", "\x89PNG");
    breaks("web/a/b.yaml", "b: 1", "/b", "not allowed");
    rule_set(FORM_YAML, "", WEB);
    fits("web/name", "http: {port: 1, tls: true}");
    breaks("web/shop", "hello", "", "type object, not string; the schema names no such setting");
    flags = FORM_HINT_WIDE | 1 << 24;
    fits("web/shop", "hello");
}

static void a_mixed_cluster_judges_as_the_former_release(void **state)
{
    rule_set(FORM_YAML, ".yaml", WEB);
    rule.is_former = true;
    fits("web/http/port", "forever");
    fits("web/a.yaml", "\xef\xbb\xbfhttp.port: x\nhttp: {port: 1, tls: true}");
    breaks("web/a.yaml", "http: {port: '${P:1}', tls: true}", "/http/port", "integer");
}

static void dotted_names_and_placeholders_are_read_as_spring_does(void **state)
{
    rule_set(FORM_YAML, ".yaml", WEB);
    breaks("web/a.yaml", "http.port: abc\nhttp: {port: 1, tls: true}", "/http/port", "integer");
    breaks("web/http.port", "abc", "/http/port", "integer");
    fits("web/a.yaml", "http:\n port: ${PORT:8080}\n tls: ${TLS}");
    fits("web/http/port", "${PORT:-8080}");
    breaks("web/http/port", "${PORT:0}", "/http/port", "at least 1");
    breaks("web/http/port", "${PORT:abc}", "/http/port", "integer");
    breaks("web/http/prot", "${PORT}", "/http/prot", "not allowed");
    rule_set(FORM_PROPERTIES, ".properties", WEB);
    fits("web/a.properties", "http.port=80\nname.first=a\nlabels.a.b=c\nhttp.hosts=a,b");
    breaks("web/a.properties", "http.port=abc", "/http/port", "integer");
    rule_set(FORM_JSON, ".json", WEB);
    breaks("web/http/port", "${PORT:8080}", "/http/port", "integer");
}

static void a_choice_names_the_place_of_its_closest_schema(void **state)
{
    rule_set(FORM_YAML, "",
             "{'anyOf':[{'type':'null'},{'type':'array'},{'type':'object','oneOf':["
             "{'properties':{'kind':{'const':'a'}}},"
             "{'properties':{'kind':{'const':'b'},'size':{'maximum':9}}}]}]}");
    breaks("web/doc", "{kind: b, size: 10}", "/size",
           "at most 9 (none of the schemas of oneOf fits)");
    breaks("web/doc", "1", "", "type null or array or object, not number");
}

static void a_flat_number_is_a_string_first(void **state)
{
    rule_set(FORM_ENV, ".env",
             "{'properties':{'A':{'oneOf':[{'type':'integer'},{'type':'string'}]},"
             "'B':{'oneOf':[{'type':'integer'},{'type':'number'}]}}}");
    fits("web/a.env", "A=80\nB=0.5");
    breaks("web/a.env", "B=80", "/B", "more than one");
}

static void marks_and_web_pages_are_refused(void **state)
{
    for (enum form_syntax syntax = FORM_JSON; syntax <= FORM_ENV; syntax++) {
        rule_set(syntax, "", NULL);
        breaks("web/a", "\xef\xbb\xbf{}", "", "byte-order mark");
    }
    rule_set(FORM_YAML, "", NULL);
    breaks("web/a", "\n<!DOCTYPE html>\n<h1>Not Found</h1>", "", "HTML");
    fits("web/a", "<unset>");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_setting_must_fit_the_schema_at_its_path),
        cmocka_unit_test(other_keys_are_judged_as_before),
        cmocka_unit_test(a_mixed_cluster_judges_as_the_former_release),
        cmocka_unit_test(dotted_names_and_placeholders_are_read_as_spring_does),
        cmocka_unit_test(a_choice_names_the_place_of_its_closest_schema),
        cmocka_unit_test(a_flat_number_is_a_string_first),
        cmocka_unit_test(marks_and_web_pages_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
