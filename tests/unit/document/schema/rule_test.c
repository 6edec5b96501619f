/* Which keys are documents and which are fields, and how each is judged. Schemas here have ' for ". */
#include "document/schema/rule.h"

#include "document/flat/settings.h"
#include "lib/test.h"

#include <stdlib.h>

#define WEB                                                                                        \
    "{'type':'object','required':['http'],'properties':{'name':{'type':'string'},"                 \
    "'http':{'$ref':'#/definitions/http'},'labels':{'additionalProperties':{'type':'string'}}},"   \
    "'definitions':{'http':{'required':['port','tls'],'additionalProperties':false,'properties':{" \
    "'port':{'type':'integer','minimum':1},'tls':{'type':'boolean'},'wait':{'minimum':1},"         \
    "'hosts':{'type':'array','items':{'required':['ip']}}}}}}"

static struct document_rule rule;
static uint64_t flags;

static void rule_set(enum document_syntax syntax, const char *suffix, const char *source)
{
    struct document_fault fault;

    document_schema_free(rule.schema);
    rule = (struct document_rule){.syntax = syntax, .prefix = "web/", .suffix = suffix};
    flags = 0;
    if (source != NULL) {
        char *text = strdup(source);
        assert_non_null(text);
        for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;) {
            *quote = '"';
        }
        assert_int_equal(document_schema_new(text, strlen(text), &rule.schema, &fault),
                         DOCUMENT_FITS);
        free(text);
    }
}

/* `cause` NULL: the value fits. */
static void breaks(const char *key, const char *value, const char *pointer, const char *cause)
{
    const struct document_key put = {.key = key,
                                     .key_len = strlen(key),
                                     .value = value,
                                     .value_len = strlen(value),
                                     .flags = flags};
    struct document_fault fault = {0};
    const enum document_result result = document_rule_check(&rule, &put, &fault);

    if (cause == NULL ? result != DOCUMENT_FITS
                      : result != DOCUMENT_BROKEN || strcmp(fault.pointer, pointer) != 0 ||
                            strstr(fault.message, cause) == NULL) {
        fail_msg("%s = %s: %d at %s: %s", key, value, result, fault.pointer, fault.message);
    }
}

static void fits(const char *key, const char *value)
{
    breaks(key, value, NULL, NULL);
}

TEST(a_setting_must_fit_the_schema_at_its_path)
{
    for (int i = 0; i < 2; i++) {
        rule_set(DOCUMENT_YAML, i == 0 ? "" : ".yaml", WEB);
        fits("web/http/port", "80");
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

TEST(other_keys_are_judged_as_before)
{
    rule_set(DOCUMENT_YAML, ".yaml", "{'properties':{'a':{}},'additionalProperties':false}");
    fits("web/logo.png", "\x89PNG");
    breaks("web/a/b.yaml", "b: 1", "/b", "not allowed");
    rule_set(DOCUMENT_YAML, "", WEB);
    fits("web/name", "http: {port: 1, tls: true}");
    breaks("web/shop", "hello", "",
           "no such setting, so the value counts as a document: must have the type object");
    flags = DOCUMENT_HINT_WIDE | 1 << 24;
    fits("web/shop", "hello");
}

TEST(a_folder_named_like_a_section_has_documents)
{
    static const struct {
        const char *key, *values[4];
    } files[] = {
        [DOCUMENT_JSON] = {"web/auth/a.json",
                           {"{\"port\": 80}", "{\"port\": \"x\"}", "{\"port\": 80,", "{"}},
        [DOCUMENT_YAML] = {"web/auth/a.yml", {"port: 80", "port: x", "port: [80", "- a\n- b"}},
        [DOCUMENT_PROPERTIES] = {"web/auth.properties",
                                 {"port=80", "port = x", "port: x", "# a\nport x"}},
        [DOCUMENT_ENV] = {"web/auth/.env", {"port=80", "export port=x", "port='80", "a\nb"}},
    };
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_ENV; syntax++) {
        const char *const *values = files[syntax].values;
        const char *keys[] = {files[syntax].key, "web/auth/config", "web/auth", "web/map/config"};
        const char *broken[] = {values[1],          values[2],     values[3], "<html>502",
                                "<Error>a</Error>", "Bad Gateway", "",        "[]"};
        rule_set(
            syntax, "",
            "{'type':'object','required':['port'],'properties':{'port':{'type':'integer'},"
            "'auth':{'properties':{'user':{}}},'map':{'additionalProperties':{'type':'string'}}}}");
        for (size_t k = 0; k < 4; k++) {
            fits(keys[k], values[0]);
            /* Only the extension tells the last three from a field. */
            for (size_t i = 0; i < (k == 0 ? 8 : 5); i++) {
                if (k == 3 && i == 2) { /* A map of strings takes a text that names no property */
                    fits(keys[k], broken[i]);
                    continue;
                }
                const struct document_key put = {.key = keys[k],
                                                 .key_len = strlen(keys[k]),
                                                 .value = broken[i],
                                                 .value_len = strlen(broken[i])};
                if (document_rule_check(&rule, &put, &(struct document_fault){0}) !=
                    DOCUMENT_BROKEN) {
                    fail_msg("%s: %s = %s passes", document_syntax_name(syntax), keys[k],
                             broken[i]);
                }
            }
        }
    }
}

TEST(a_declared_or_imported_setting_may_look_like_a_file)
{
    rule_set(DOCUMENT_YAML, "",
             "{'required':['a'],'properties':{'a':{'properties':{'json':{'type':'string'}},"
             "'additionalProperties':{'properties':{'page':{'type':'string'}}}}},"
             "'patternProperties':{'^X_':{'type':'string'}}}");
    fits("web/a/json", "{\"b\": 1,");
    fits("web/a.json", "b: 1\nc: 2");
    fits("web/a/any/page", "<html>hello");
    fits("web/X_1", "b: 1");
    fits("web/a", "{}");
    breaks("web/X_1", "\ufeffa: {}", "", "byte-order mark");
    breaks("web/a/other", "{}", "", "\"a\" is missing");
    flags = DOCUMENT_HINT_WIDE;
    fits("web/a/b.yaml", "b: 1\nc: 2");
}

TEST(a_suffix_leaves_other_files_alone)
{
    rule_set(DOCUMENT_JSON, ".json", WEB);
    breaks("web/http/prot", "3\n", "/http/prot", "not allowed");
    rule.takes_files = true;
    fits("web/http/schema.sql", "select 1;");
    fits("web/http/VERSION", "3\n");
    rule.takes_files = false;
    fits("web/http/logo", "\x89PNG");
    fits("web/name/README", "a\nb");
    breaks("web/http/port", "80\n", "/http/port", "integer");
    flags = DOCUMENT_HINT_WIDE;
    breaks("web/http/schema.sql", "a\nb", "/http/schema.sql", "not allowed");
}

static enum document_kind kinds[2]; /* Of the key, and of its neighbours */
static unsigned n_asked;

static enum document_kind store_ask(const struct document_rule *asker,
                                    const struct document_key *key, bool of_neighbours)
{
    n_asked++;
    return kinds[of_neighbours];
}

TEST(the_store_decides_only_what_is_in_doubt)
{
    rule_set(DOCUMENT_YAML, "", WEB);
    rule.store_ask = store_ask;
    fits("web/shop", "http: {port: 1, tls: true}");
    fits("web/labels/a", "http: {port: 1, tls: true}");
    breaks("web/http/port", "x", "/http/port", "integer");
    assert_int_equal(n_asked, 0);
    fits("web/http/port", "80");
    assert_int_equal(n_asked, 1);
    breaks("web/http/port", "http: {port: 1, tls: true}", "/http/port", "integer");
    kinds[1] = DOCUMENT_FILE;
    fits("web/http/port", "http: {port: 1, tls: true}");
    breaks("web/labels/a", "htt", "", "type object");
    kinds[0] = DOCUMENT_SETTING;
    fits("web/labels/a", "Note: hi");
    rule.takes_files = true;
    breaks("web/name", "htt", "", "type object");
}

TEST(dotted_names_and_placeholders_are_read_as_spring_does)
{
    rule_set(DOCUMENT_YAML, ".yaml", WEB);
    breaks("web/a.yaml", "http.port: abc\nhttp: {port: 1, tls: true}", "/http/port", "integer");
    breaks("web/http.port", "abc", "/http/port", "integer");
    breaks("web/a.yaml", "http.port: 1", "", "\"http\" is missing; in YAML a dotted name");
    fits("web/a.yaml", "http:\n port: ${PORT:8080}\n tls: ${TLS}");
    fits("web/http/port", "${PORT:-8080}");
    breaks("web/http/port", "${PORT:0}", "/http/port", "at least 1");
    breaks("web/http/port", "${PORT:abc}", "/http/port", "integer");
    breaks("web/http/prot", "${PORT}", "/http/prot", "not allowed");
    rule_set(DOCUMENT_PROPERTIES, ".properties", WEB);
    fits("web/a.properties",
         "http.port=80\nhttp.tls=true\nname.first=a\nlabels.a.b=c\nhttp.hosts=a,b");
    breaks("web/a.properties", "http.port=abc\nhttp.tls=true", "/http/port", "integer");
    rule_set(DOCUMENT_JSON, ".json", WEB);
    breaks("web/http/port", "${PORT:8080}", "/http/port", "integer");
}

TEST(a_choice_names_the_place_of_its_closest_schema)
{
    rule_set(DOCUMENT_YAML, "",
             "{'anyOf':[{'type':'null'},{'type':'array'},{'type':'object','oneOf':["
             "{'properties':{'kind':{'const':'a'}}},"
             "{'properties':{'kind':{'const':'b'},'size':{'maximum':9}}}]}]}");
    breaks("web/doc", "{kind: b, size: 10}", "/size",
           "at most 9 (none of the schemas of oneOf fits)");
    breaks("web/doc", "1", "", "type null or array or object, not number");
}

TEST(a_flat_number_is_a_string_first)
{
    rule_set(DOCUMENT_ENV, ".env",
             "{'properties':{'A':{'oneOf':[{'type':'integer'},{'type':'string'}]},"
             "'B':{'oneOf':[{'type':'integer'},{'type':'number'}]}}}");
    fits("web/a.env", "A=80\nB=0.5");
    breaks("web/a.env", "B=80", "/B", "more than one");
}

TEST(only_a_hint_makes_a_form_of_yaml_a_number_or_boolean)
{
    rule_set(DOCUMENT_YAML, "", WEB);
    breaks("web/http/port", "0x50", "/http/port", "integer, not string");
    breaks("web/http/tls", "True", "/http/tls", "boolean, not string");
    flags = DOCUMENT_HINT_WIDE | SETTING_BARE;
    fits("web/http/port", "0x50");
    fits("web/http/tls", "True");
}

#define SPRING                                                                                     \
    "{'additionalProperties':false,'properties':{'a':{'additionalProperties':false,'required':['"  \
    "n'],"                                                                                         \
    "'properties':{'n':{'type':['integer','null']},'l':{'type':'array','minItems':1,'items':{'"    \
    "type':'integer'}},"                                                                           \
    "'r':{'type':'array','items':{'type':'object','required':['p']}},"                             \
    "'m':{'additionalProperties':{'required':['p']}},"                                             \
    "'c':{'oneOf':[{'required':['t','u'],'properties':{'t':{'const':'x'}}},"                       \
    "{'additionalProperties':false,'properties':{'t':{'const':'y'}}}]}}}}}"

TEST(dotted_properties_are_judged_as_whole_objects)
{
    rule_set(DOCUMENT_PROPERTIES, ".properties", SPRING);
    fits("web/a.properties", "a.n=1\na.c.t=x\na.c.u=1\na.m.k.p=1\na.m.k.q=1");
    breaks("web/a.properties", "a.c.t=y", "/a", "\"n\" is missing");
    breaks("web/a.properties", "a.n=1\na.c.t=x", "/a/c", "\"u\" is missing");
    breaks("web/a.properties", "a.n=1\na.c.t=y\na.c.u=1", "/a/c/u", "not allowed");
    breaks("web/a.properties", "a.n=1\na.m.k.q=1", "/a/m/k", "\"p\" is missing");
    fits("web/a.c.t", "x");
}

TEST(properties_have_lists_and_null_as_spring_has)
{
    rule_set(DOCUMENT_PROPERTIES, ".properties", SPRING);
    fits("web/a.properties", "a.n=\na.l[0]=1\na.l[1]=2\na.r[0].p=1\na.r[0].q=1");
    fits("web/a.properties", "a.n=1\na.l=1, 2\na.r=");
    fits("web/a.properties", "a.n=1\na.r=[{\"p\":1}]");
    breaks("web/a.properties", "a.n=1\na.l[0]=1\na.l[1]=x", "/a/l/1", "integer");
    breaks("web/a.properties", "a.n=1\na.r[0].q=1", "/a/r/0", "\"p\" is missing");
    breaks("web/a.properties", "a.n=1\na.r=x", "/a/r/0", "type object");
    breaks("web/a.properties", "a.n=1\na.l=", "/a/l", "too few");
    fits("web/a.r[0].q", "1");
}

TEST(references_of_env_are_read_as_a_shell_does)
{
    rule_set(DOCUMENT_ENV, "",
             "{'additionalProperties':false,'properties':{'N':{'type':'integer','maximum':9},'U':{'"
             "pattern':'^h'}}}");
    fits("web/a.env", "N=${X:-9}");
    breaks("web/a.env", "N=${X:-10}", "/N", "at most 9");
    breaks("web/a.env", "N='${X}'", "/N", "plain text");
    breaks("web/a.env", "U=${X}/a", "/U", "has a reference");
    breaks("web/N", "${X}", "/N", "plain text");
    breaks("web/PROT", "1", "", "names no such setting");
}

TEST(an_unnamed_path_stays_a_document)
{
    rule_set(DOCUMENT_YAML, "", WEB);
    breaks("web/feature/y", "2", "", "names no such setting");
    breaks("web/feature/y.yaml", "2", "", "type object");
    breaks("web/feature/y", "", "", "type object");
    breaks("web/feature/y", "a: 1", "", "\"http\" is missing");
    rule_set(DOCUMENT_YAML, "", "{'type':'object','additionalProperties':false}");
    breaks("web/b/n", "1", "", "names no such setting");
    rule_set(DOCUMENT_JSON, "", WEB);
    breaks("web/feature/y", "on", "", "names no such setting");
}

TEST(refusals_name_allowed_values_white_space_and_the_document)
{
    rule_set(
        DOCUMENT_YAML, "",
        "{'properties':{'e':{'enum':['a',1,null]},'c':{'const':true},'n':{'type':'integer'}}}");
    breaks("web/e", "b", "/e", "enum: \"a\", 1, null");
    breaks("web/c", "b", "/c", "const: true");
    breaks("web/n", "9090\n", "/n", "ends with white space");
    breaks("web/doc", "n: 1\n---\nn: x", "/n", "document 2");
}

TEST(marks_and_web_pages_are_refused)
{
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_ENV; syntax++) {
        rule_set(syntax, "", NULL);
        breaks("web/a", "\xef\xbb\xbf{}", "", "byte-order mark");
    }
    rule_set(DOCUMENT_YAML, "", NULL);
    breaks("web/a", "\n<!DOCTYPE html>\n<h1>Not Found</h1>", "", "HTML");
    fits("web/a", "<unset>");
    fits("web/a", "<header-name>");
}

TEST(an_enum_of_words_takes_no_setting_below_it)
{
    rule_set(DOCUMENT_YAML, "",
             "{'properties':{'m':{'anyOf':[{'enum':['a']},{'properties':{'n':{'type':'integer'},'e'"
             ":{'const':1}}}]},"
             "'o':{'enum':['a',{'x':1,'y':2}]}}}");
    fits("web/m/n", "1");
    fits("web/o/x", "1");
    breaks("web/m/n", "x", "/m/n", "integer");
    breaks("web/doc", "m: {e: 2}", "/m/e", "const: 1");
}

TEST(a_choice_between_formats_takes_each_string)
{
    rule_set(DOCUMENT_YAML, "",
             "{'properties':{'h':{'type':'string','oneOf':[{'format':'ipv4'},{'format':'ipv6'}]},"
             "'u':{'oneOf':[{'format':'uri'},{'enum':['none']}]},'o':{'oneOf':[{'properties':{'a':{"
             "'format':'uri'}}},{}]}}}");
    fits("web/h", "::1");
    fits("web/u", "none");
    breaks("web/doc", "o: {a: x}", "/o", "more than one");
}
