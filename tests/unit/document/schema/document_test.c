/* Documents as people write and save them, and those that would take too much. */
#include "document/schema/document.h"

#include "base/text.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#define BOM    "\xef\xbb\xbf"
#define SECRET "hunter2"

static void fits(enum document_syntax syntax, const char *text)
{
    struct document_fault fault;

    if (document_text_check(syntax, NULL, text, strlen(text), &fault) != DOCUMENT_FITS) {
        fail_msg("%.200s: %s", text, fault.message);
    }
}

static void breaks(enum document_syntax syntax, const char *text, size_t line, size_t column,
                   const char *cause)
{
    struct document_fault fault = {0};

    if (document_text_check(syntax, NULL, text, strlen(text), &fault) != DOCUMENT_BROKEN ||
        fault.line != line || fault.column != column || fault.has_pointer ||
        strstr(fault.message, cause) == NULL || strstr(fault.message, SECRET) != NULL ||
        strstr(fault.message, "(at '") != NULL) {
        fail_msg("%.200s: %zu:%zu: %s", text, fault.line, fault.column, fault.message);
    }
}

/* The document means the same as the JSON. */
static void equals(enum document_syntax syntax, const char *text, const char *json)
{
    struct document_schema *schema;
    struct document_fault fault;
    char source[512];

    snprintf(source, sizeof(source), "{\"const\":%s}", json);
    assert_int_equal(document_schema_new(source, strlen(source), &schema, &fault), DOCUMENT_FITS);
    if (document_text_check(syntax, schema, text, strlen(text), &fault) != DOCUMENT_FITS) {
        fail_msg("%s: %s", text, fault.message);
    }
    assert_int_equal(document_text_check(DOCUMENT_JSON, schema, "\"other\"", 7, &fault),
                     DOCUMENT_BROKEN);
    document_schema_free(schema);
}

/* `head`, `n` times `open` with its number in place of a #, `n` times `close`, and `tail`. Valid until the next call. */
static const char *repeated(const char *head, const char *open, const char *close, size_t n,
                            const char *tail)
{
    static char text[2 << 20];
    const int before = (int)strcspn(open, "#");
    char *out = stpcpy(text, head);

    for (size_t i = 0; i < n; i++) {
        out = open[before] == '#'
                  ? out + snprintf(out, 256, "%.*s%zu%s", before, open, i, open + before + 1)
                  : stpcpy(out, open);
    }
    for (size_t i = 0; i < n; i++) {
        out = stpcpy(out, close);
    }
    stpcpy(out, tail);
    return text;
}

TEST(syntaxes_have_names)
{
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_ENV; syntax++) {
        assert_int_equal(document_syntax_named(document_syntax_name(syntax)), syntax);
        assert_non_null(strstr(DOCUMENT_NAMES, document_syntax_name(syntax)));
    }
    assert_int_equal(document_syntax_named("toml"), DOCUMENT_NONE);
}

TEST(json_is_strict)
{
    fits(DOCUMENT_JSON, "123456789012345678901234567890");
    fits(DOCUMENT_JSON, "{\"a\\u0000b\":\"\\u0000\",\"a\\u0000c\":1e999,\"x\":{\"x\":[]}}");
    breaks(DOCUMENT_JSON, " \n", 1, 1, "empty");
    breaks(DOCUMENT_JSON, "{\"é\": " SECRET "}", 1, 7, "double quotes");
    breaks(DOCUMENT_JSON, "[1,\r\n2,\r\n]", 3, 1, "expected a value");
    breaks(DOCUMENT_JSON, "// " SECRET "\n{}", 1, 1, "expected a value");
    breaks(DOCUMENT_JSON, "{\"a\":\"" SECRET, 1, 14, "ends too early");
    breaks(DOCUMENT_JSON, "{}\n{}", 2, 1, "expected the end");
    breaks(DOCUMENT_JSON, "[\"\\ud800\"]", 1, 3, "surrogate pair");
    breaks(DOCUMENT_JSON, "[1]]", 1, 4, "expected the end");
    breaks(DOCUMENT_JSON, "[007]", 1, 2, "invalid number");
}

TEST(a_duplicate_name_is_refused_at_any_depth)
{
    breaks(DOCUMENT_JSON, "[{\"x\":{\"a\":1,\"b\":2,\n \"\\u0061\":3}}]", 2, 2, "duplicate");
    breaks(DOCUMENT_JSON, repeated("{", "\"k#\":0,", "", 100, "\n\"k7\":0}"), 2, 1, "duplicate");
    breaks(DOCUMENT_YAML, "x:\n  - a: 1\n    b: 2\n    'a': 3\n", 4, 5, "duplicate");
    breaks(DOCUMENT_ENV, SECRET "=1\nB=2\nexport " SECRET "=3\n", 3, 0, "duplicate");
    breaks(DOCUMENT_PROPERTIES, "a=1\n\\u0061:2\n", 2, 0, "duplicate");
}

TEST(files_may_have_a_mark_crlf_and_no_last_newline)
{
    static const char json[] = "{\"a\":\"é\",\"b\":\"y\"}";

    equals(DOCUMENT_JSON, BOM "{\r\n\"b\": \"y\",\r\n\"a\": \"\\u00e9\"\r\n}", json);
    equals(DOCUMENT_YAML, BOM "# note\r\na: é\r\nb: y", json);
    equals(DOCUMENT_ENV, BOM "# note\r\nexport a='é'\r\nb=y", json);
    equals(DOCUMENT_PROPERTIES, BOM "! note\r\na = \\u00e9\r\nb: \\\r\n  y", json);
    equals(DOCUMENT_PROPERTIES, "a=\xe9\nb=y\n", json);
    equals(DOCUMENT_YAML, "# nothing\n", "null");
    equals(DOCUMENT_ENV, "", "{}");
    equals(DOCUMENT_PROPERTIES, "a.b=1", "{\"a.b\":\"1\"}");
}

TEST(another_encoding_is_refused_with_its_place)
{
    static const char *const wide[] = {"\xff\xfe"
                                       "1\0",
                                       "\xfe\xff\0"
                                       "1",
                                       "1\0\n\0",
                                       "\0"
                                       "1\0\n",
                                       "\xff\xfe"
                                       "12"};
    struct document_fault fault;

    breaks(DOCUMENT_JSON, "[\n\"\xe9\"]", 2, 2, "this is not UTF-8");
    breaks(DOCUMENT_YAML, "a: 1\nb: \xe9\n", 2, 4, "this is not UTF-8");
    breaks(DOCUMENT_ENV, "A=1\nB=\xe9\n", 2, 3, "this is not UTF-8");
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_ENV; syntax++) {
        for (size_t i = 0; i < sizeof(wide) / sizeof(wide[0]); i++) {
            assert_int_equal(document_text_check(syntax, NULL, wide[i], 4, &fault),
                             DOCUMENT_BROKEN);
            assert_non_null(strstr(fault.message, "this is not UTF-8"));
        }
        assert_int_equal(document_text_check(syntax, NULL, "1234\0", 5, &fault), DOCUMENT_BROKEN);
    }
}

TEST(a_mark_inside_the_text_becomes_no_part_of_a_name)
{
    breaks(DOCUMENT_JSON, "{\n" BOM "\"b\":2}", 2, 1, "U+FEFF");
    breaks(DOCUMENT_YAML, "a: 1\n" BOM "b: 2", 2, 1, "U+FEFF");
    breaks(DOCUMENT_ENV, "a=1\n" BOM "b=2", 2, 1, "U+FEFF");
    breaks(DOCUMENT_PROPERTIES, "a=1\n" BOM "b=2", 2, 1, "U+FEFF");
    breaks(DOCUMENT_PROPERTIES, "a=1\n\x1a", 2, 1, "U+001A");
}

TEST(yaml_scalars_follow_the_core_schema)
{
    equals(DOCUMENT_YAML, "[~, Null, TRUE, false, no, on, 'true', ! 1, !!str 2, !!int '3', !Ref 4]",
           "[null,null,true,false,\"no\",\"on\",\"true\",\"1\",\"2\",3,\"4\"]");
    equals(DOCUMENT_YAML, "[010, 0o17, 0xfF, +1., -.5, 1E+3, 0x10000000000000001]",
           "[10,15,255,1,-0.5,1000,18446744073709551617]");
    equals(DOCUMENT_YAML, "[1_000, 0b1, 0o8, 1e, ., +, 1.2.3, 2001-01-01, -.nan]",
           "[\"1_000\",\"0b1\",\"0o8\",\"1e\",\".\",\"+\",\"1.2.3\",\"2001-01-01\",\"-.nan\"]");
    equals(DOCUMENT_YAML, "%YAML 1.2\n---\n0x1: |\n  a\nTrue:\n",
           "{\"0x1\":\"a\\n\",\"True\":null}");
    breaks(DOCUMENT_YAML, "a: !!int " SECRET, 1, 4, "its tag");
}

TEST(yaml_has_aliases_and_merge_keys)
{
    equals(DOCUMENT_YAML,
           "- &a {x: 1, y: 1}\n- &b {y: 2, z: 2}\n- {<<: [*a, *b], x: 3}\n- '<<': *b\n",
           "[{\"x\":1,\"y\":1},{\"y\":2,\"z\":2},{\"x\":3,\"y\":1,\"z\":2},{\"<<\":{\"y\":2,\"z\":"
           "2}}]");
    equals(DOCUMENT_YAML, "- &a true\n- *a : 1\n- &a 2\n- *a\n", "[true,{\"true\":1},2,2]");
    breaks(DOCUMENT_YAML, "a: *" SECRET, 1, 4, "no anchor");
    breaks(DOCUMENT_YAML, "a: &x 1\n---\nb: *x", 3, 4, "no anchor");
    breaks(DOCUMENT_YAML, "&a [*a]", 1, 5, "contains it");
    breaks(DOCUMENT_YAML, "<<: " SECRET, 1, 1, "takes a mapping");
    breaks(DOCUMENT_YAML, "<<: {}\n<<: {}", 2, 1, "duplicate merge key");
}

TEST(mistakes_are_named_without_the_value)
{
    breaks(DOCUMENT_YAML, "a:\n\tb: " SECRET, 2, 1, "U+0009");
    breaks(DOCUMENT_YAML, "a: 1\n---\nb: " SECRET ": c", 3, 11, "mapping values are not allowed");
    breaks(DOCUMENT_YAML, "a: {{ " SECRET " }}", 1, 5, "begins with {{");
    breaks(DOCUMENT_YAML, "a:\xc2\xa0" SECRET, 1, 1, "no-break space");
    breaks(DOCUMENT_YAML, "a: \x01" SECRET, 1, 4, "control characters are not allowed (at U+0001)");
    breaks(DOCUMENT_ENV, "A=1\n" SECRET "\n", 2, sizeof(SECRET), "expected NAME=value");
    breaks(DOCUMENT_ENV, "A=\"" SECRET "\n", 1, 0, "never closed");
    breaks(DOCUMENT_PROPERTIES, "a=1\nb=\\u" SECRET, 2, 5, "hexadecimal");
    breaks(DOCUMENT_PROPERTIES, "<<<<<<< HEAD\n", 1, 1, "merge conflict");
}

TEST(depth_and_size_have_limits)
{
    for (enum document_syntax syntax = DOCUMENT_JSON; syntax <= DOCUMENT_YAML; syntax++) {
        fits(syntax, repeated("", "[", "]", 64, ""));
        breaks(syntax, repeated("", "[", "]", 65, ""), 1, 65, "64 levels");
        fits(syntax, repeated("[", "0,", "", 99998, "0]"));
        breaks(syntax, repeated("[", "0,", "", 99999, "0]"), 0, 0, "100000 values");
    }
    breaks(DOCUMENT_JSON, repeated("", "[", "]", 100000, ""), 0, 0, "64 levels");
    breaks(DOCUMENT_YAML, repeated("", "[", "]", 100000, ""), 1, 65, "64 levels");
    breaks(DOCUMENT_YAML, repeated("- &a ", "[", "]", 63, "\n- [*a]"), 2, 4, "64 levels");
    breaks(DOCUMENT_YAML, repeated("", "---\n", "", 100001, ""), 0, 0, "100000 values");
    breaks(DOCUMENT_YAML, repeated("", "%TAG !a#! b\n", "", 999, "---\n"), 87, 0, "%TAG");
    breaks(DOCUMENT_ENV, repeated("", "A#=\n", "", 100001, ""), 100001, 0, "100000 names");
}

TEST(aliases_count_as_expanded)
{
    struct text bomb = {0};

    text_add_string(&bomb, "- &a0 x\n");
    for (int i = 1; i < 40; i++) {
        char line[64];
        snprintf(line, sizeof(line), "- &a%d [*a%d, *a%d]\n", i, i - 1, i - 1);
        text_add_string(&bomb, line);
    }
    text_add(&bomb, "", 1);
    breaks(DOCUMENT_YAML, bomb.bytes, 0, 0, "100000 values");
    bomb.n = 0;
    text_add_string(&bomb, repeated("- &a ", "x", "", 100000, "\n"));
    text_add_string(&bomb, repeated("", "- *a : 1\n", "", 1000, ""));
    text_add(&bomb, "", 1);
    breaks(DOCUMENT_YAML, bomb.bytes, 0, 0, "100000 values");
    free(bomb.bytes);
}

/* ' stands for ". */
static struct document_schema *schema_of(const char *source)
{
    struct document_schema *schema;
    struct document_fault fault;
    char text[512];
    const size_t n = strlen(source);

    for (size_t i = 0; i < n; i++) {
        text[i] = (char)(source[i] == '\'' ? '"' : source[i]);
    }
    assert_int_equal(document_schema_new(text, n, &schema, &fault), DOCUMENT_FITS);
    return schema;
}

/* `cause` NULL: the text fits. */
static void judged(enum document_syntax syntax, const char *source, const char *text,
                   const char *cause)
{
    struct document_schema *schema = schema_of(source);
    struct document_fault fault = {0};
    const enum document_result result =
        document_text_check(syntax, schema, text, strlen(text), &fault);

    document_schema_free(schema);
    if (cause == NULL ? result != DOCUMENT_FITS
                      : result != DOCUMENT_BROKEN || strstr(fault.message, cause) == NULL) {
        fail_msg("%s: %s", text, result == DOCUMENT_FITS ? "fits" : fault.message);
    }
}

TEST(flat_values_are_also_numbers_and_booleans)
{
    const char *schema = "{'properties':{'i':{'type':'integer','maximum':99},'n':{'type':'number'},"
                         "'b':{'type':'boolean','const':false},'s':{'type':'string'},"
                         "'e':{'enum':[1,'2']}}}";
    for (enum document_syntax syntax = DOCUMENT_PROPERTIES; syntax <= DOCUMENT_ENV; syntax++) {
        judged(syntax, schema, "i=80\nn=-1.5e+3\nb=false\ns=1\ne=1", NULL);
        judged(syntax, schema, "e=2\ns=true", NULL);
        judged(syntax, schema, "i=100", "at most 99");
        judged(syntax, schema, "i=1.5", "integer, not number");
        judged(syntax, schema, "i=8o", "integer, not string");
        judged(syntax, schema, "n=", "number, not string");
        judged(syntax, schema, "n=1e", "number, not string");
        judged(syntax, schema, "b=true", "const");
        judged(syntax, schema, "e=3", "enum");
    }
    judged(DOCUMENT_YAML, schema, "i: '80'", "integer, not string");
}

#define PROFILE "spring.config.activate.on-profile"

TEST(each_document_is_checked_and_a_profile_is_an_overlay)
{
    const char *schema =
        "{'required':['a'],'not':{'required':['z']},"
        "'oneOf':[{'required':['a']},{'required':['y']}],'properties':{"
        "'a':{'maximum':9},'o':{'required':['x']},'l':{'items':{'required':['x']}}}}";
    judged(DOCUMENT_PROPERTIES, schema, "a=1\n#---\n" PROFILE "=dev\n", NULL);
    judged(DOCUMENT_PROPERTIES, schema, "a=1\n#---\n" PROFILE "=dev\na=10", "begins in line 3");
    judged(DOCUMENT_PROPERTIES, schema, "b=1\n#---\n" PROFILE "=dev\na=1", "required");
    judged(DOCUMENT_YAML, schema, "a: 1\n---\nspring: {config.activate: {on-profile: dev}}\no: {}",
           NULL);
    judged(DOCUMENT_PROPERTIES, schema, "a=1\n#---\nspring.config.activate.on-cloud-platform=k",
           NULL);
    judged(DOCUMENT_YAML, schema, "a: 1\n---\nspring.config.activate.on-cloud-platform: k", NULL);
    judged(DOCUMENT_YAML, schema, "spring.config: {activate: {}, activated: {a: k}}", "required");
    judged(DOCUMENT_YAML, schema, "a: 1\n---\nspring: {profiles: dev}", NULL);
    judged(DOCUMENT_YAML, schema, "a: 1\n---\nspring.profiles: dev\na: 10", "at most 9");
    judged(DOCUMENT_YAML, schema, "a: 1\n---\nspring.profiles: dev\nz: 1", "keyword not");
    judged(DOCUMENT_YAML, schema, "a: 1\n---\nspring.profiles: dev\nl: [{}]", "required");
    judged(DOCUMENT_YAML, schema, "spring: {profiles: {active: dev}}", "required");
    judged(DOCUMENT_JSON, schema, "{\"spring.profiles\":\"dev\"}", "required");
}

static char doubts[256];

static void doubt_note(const struct document_fault *doubt)
{
    const size_t n = strlen(doubts);
    snprintf(doubts + n, sizeof(doubts) - n, "%.60s ", doubt->pointer);
}

TEST(typos_and_impossible_types_are_doubted)
{
    struct document_schema *schema =
        schema_of("{'requried':[],'default':1,'example':1,'x-type':1,'type':'object','properties':{"
                  "'a':{'tpye':'null'},'b':{'type':'array'},'typ':{'type':'integer'}}}");
    document_schema_doubt(schema, DOCUMENT_JSON, doubt_note);
    assert_string_equal(doubts, "/requried /properties/a/tpye ");
    doubts[0] = '\0';
    document_schema_doubt(schema, DOCUMENT_ENV, doubt_note);
    assert_string_equal(doubts, "/requried /properties/a/tpye /properties/b ");
    document_schema_free(schema);
}
