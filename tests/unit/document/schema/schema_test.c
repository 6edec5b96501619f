/* What suite_test.c leaves out: places, messages, refused schemas and limits. Schemas here have ' for ". Values are
 * YAML. */
#include "base/text.h"
#include "document/schema/document.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#define SECRET "hunter2"
#define LATER  "'$schema':'https://json-schema.org/draft/2020-12/schema',"

static enum document_result compile(const char *source, struct document_schema **ret_schema,
                                    struct document_fault *ret_fault)
{
    char *text = strdup(source);

    assert_non_null(text);
    for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    const enum document_result result =
        document_schema_new(text, strlen(text), ret_schema, ret_fault);
    free(text);
    return result;
}

static enum document_result check(const char *source, const char *value,
                                  struct document_fault *ret_fault)
{
    struct document_schema *schema = NULL;

    if (compile(source, &schema, ret_fault) != DOCUMENT_FITS) {
        fail_msg("%.200s: %s", source, ret_fault->message);
    }
    const enum document_result result =
        document_text_check(DOCUMENT_YAML, schema, value, strlen(value), ret_fault);
    document_schema_free(schema);
    return result;
}

static void fits(const char *source, const char *value)
{
    struct document_fault fault;

    if (check(source, value, &fault) != DOCUMENT_FITS) {
        fail_msg("%.200s: %.200s: %s", source, value, fault.message);
    }
}

/* `pointer` is NULL if there is none. */
static void fault_is(const char *source, enum document_result result,
                     const struct document_fault *fault, const char *pointer, const char *cause)
{
    if (result != DOCUMENT_BROKEN || fault->has_pointer != (pointer != NULL) ||
        (pointer != NULL && strcmp(fault->pointer, pointer) != 0) ||
        strstr(fault->message, cause) == NULL || strstr(fault->message, SECRET) != NULL) {
        fail_msg("%.200s: %s: %s", source, fault->pointer, fault->message);
    }
}

static void breaks(const char *source, const char *value, const char *pointer, const char *cause)
{
    struct document_fault fault = {0};

    fault_is(source, check(source, value, &fault), &fault, pointer, cause);
}

static void is_refused(const char *source, const char *pointer, const char *cause)
{
    struct document_schema *schema = NULL;
    struct document_fault fault = {0};

    fault_is(source, compile(source, &schema, &fault), &fault, pointer, cause);
    assert_null(schema);
}

/* Valid until the next call. */
static const char *repeated(const char *head, const char *part, size_t n, const char *tail)
{
    static char text[1 << 20];
    char *out = stpcpy(text, head);

    for (size_t i = 0; i < n; i++) {
        out = stpcpy(out, part);
    }
    stpcpy(out, tail);
    return text;
}

TEST(a_misfit_has_a_pointer_and_no_value)
{
    static const char closed[] = "{'properties':{'a':{'$ref':'#'}},'additionalProperties':false}";

    breaks("{'additionalProperties':{'items':{'type':['null','integer']}}}",
           "a/~b: [1, " SECRET "]", "/a~1~0b/1", "must have the type null or integer, not string");
    breaks("{'required':['port']}", "a: " SECRET, "", "\"port\" is missing");
    breaks("{'enum':['a',1,[]]}", SECRET, "", "enum");
    breaks("{'pattern':'^a'}", SECRET, "", "pattern ^a");
    breaks("{'maxLength':6}", SECRET, "", "too many characters: maxLength is 6");
    breaks("{'uniqueItems':true}", "[a, " SECRET ", b, " SECRET "]", "/3", "repeats element 1");
    breaks("{'items':{'anyOf':[{'required':['a']},false]}}", "[{}]", "/0", "none of");
    breaks(closed, "a: {b: 1}", "/a/b", "not allowed");
    breaks(closed, "a: {\"b\\0\": 1}", "/a", "not allowed");
    breaks(closed, repeated("a: {", "é", 127, ": 1}"), "/a", "not allowed");
}

TEST(each_document_must_fit)
{
    fits("{'required':['a']}", "---\na: 1\n---\na: 2\n---\n");
    breaks("{'required':['a']}", "a: 1\n---\nb: 2\n", "", "begins in line 3");
    breaks("{'type':'object'}", "", "", "not null");
}

TEST(numbers_are_exact)
{
    fits("{'items':{'multipleOf':0.01}}", "[19.99, 0.07, -0.0, 1e400]");
    breaks("{'multipleOf':0.01}", "19.991", "", "a multiple of 0.01");
    breaks("{'multipleOf':3}", "1e400", "", "a multiple of 3");
    breaks("{'maximum':18446744073709551616}", "18446744073709551617", "", "at most");
    breaks("{'minimum':-1.5}", "-1.51", "", "at least -1.5");
    fits("{'items':{'type':'integer','const':100}}", "[100.0, 1e2, 0.001e5, 0x64]");
    fits("{'type':'number','minimum':1e999}", ".inf");
    breaks("{'minimum':-1e999}", "-.inf", "", "at least");
    breaks("{'minimum':0}", ".nan", "", "at least");
    breaks("{'type':'integer'}", ".inf", "", "integer");
}

TEST(patterns_are_like_those_of_javascript)
{
    fits("{'pattern':'^.\\\\u00e9[^]$'}", "\"😀é\\n\"");
    fits("{'pattern':'^[\\\\w-.]+$'}", "a-b.c");
    breaks("{'pattern':'^a$'}", "\"a\\n\"", "", "pattern");
    breaks("{'pattern':'\\\\d'}", "٣", "", "pattern");
    fits("{'pattern':'^[a-z]*$'}", repeated("", "a", 1000000, ""));
}

TEST(references_follow_ids_and_pointers)
{
    static const char *const refs[] = {"#/$defs/a%20b", "#name",        "../c/./d.json",
                                       "/c/d.json#",    "//x/c/d.json", "#/unknown/0"};

    for (size_t i = 0; i < sizeof(refs) / sizeof(*refs); i++) {
        char source[512];
        snprintf(source, sizeof(source),
                 "{'$id':'http://x/a/b.json','$ref':'%s','unknown':[{'$ref':'#name'}],'$defs':{"
                 "'a b':{'$id':'#name','type':'null'},'d':{'$id':'/c/d.json','type':'null'}}}",
                 refs[i]);
        fits(source, "~");
        breaks(source, "1", "", "type null");
    }
    fits("{'$ref':'#/$defs/a','$defs':{'a':true},'type':'null'}", "1");
    breaks("{" LATER "'$ref':'#/$defs/a','$defs':{'a':true},'type':'null'}", "1", "", "type null");
    breaks("{'$ref':'http://json-schema.org/draft-07/schema#'}", "not: {type: " SECRET "}",
           "/not/type", "keyword type");
}

TEST(what_cannot_be_checked_is_refused_by_name)
{
    fits("{'format':'email','x-own':{'prefixItems':1},'properties':{'prefixItems':true}}", "a");
    is_refused("{'items':{'prefixItems':[]}}", "/items/prefixItems", "prefixItems");
    is_refused("{'unevaluatedProperties':false}", "/unevaluatedProperties", "unevaluatedProp");
    is_refused("{'not':{'$ref':'other.json#/a'}}", "/not/$ref", "\"other.json#/a\" is remote");
    is_refused("{'$ref':'#/$defs/a'}", "/$ref", "names nothing");
    is_refused("{'$ref':'#/x','x':{'minimum':'1'}}", "/x/minimum", "takes a number");
    is_refused("{'allOf':[{'not':{'$ref':'#'}}]}", "", "without end");
    is_refused("{'patternProperties':{'(':true}}", "/patternProperties/(", "no regular expression");
    is_refused("{'exclusiveMinimum':true}", "/exclusiveMinimum", "takes a number");
    is_refused("{'type':'int'}", "/type", "keyword type");
    is_refused("{'multipleOf':0}", "/multipleOf", "above 0");
    is_refused("{'multipleOf':1234567890123456789}", "/multipleOf", "18 digits");
    is_refused("[]", "", "must be an object");
    is_refused("{'a':1,'a':1}", NULL, "duplicate");
}

/* The first of `n` definitions, each of which applies the next one `width` times. The last one is `last`. */
static char *chain(size_t n, size_t width, const char *last)
{
    struct text text = {0};
    char part[64];

    text_add_string(&text, "{'$ref':'#/$defs/0','$defs':{");
    for (size_t i = 0; i <= n; i++) {
        snprintf(part, sizeof(part), "'%zu':{'allOf':[", i);
        text_add_string(&text, part);
        snprintf(part, sizeof(part), "{'$ref':'#/$defs/%zu'},", i + 1);
        text_add_string(&text, i < n ? repeated("", part, width, "true]},") : last);
    }
    text_add(&text, "]}}}", 5);
    return text.bytes;
}

TEST(the_work_has_a_limit)
{
    char *wide = chain(40, 2, "true"), *deep = chain(100, 1, "{'items':{'$ref':'#'}}");

    breaks(wide, "1", NULL, "steps");
    fits(deep, "[1]");
    breaks(deep, "[[[1]]]", NULL, "within each other");
    free(wide);
    free(deep);
    breaks("{'not':{'pattern':'^(a+)+$'}}", repeated("", "a", 50, "!"), NULL, "steps");
    breaks("{'pattern':'[ab]*[cd]'}", repeated("", "a", 200000, ""), NULL, "steps");
    char *long_class = strdup(repeated("{'pattern':'[", "一丂", 2000, "Ā]*[xy]'}"));
    breaks(long_class, repeated("", "Ā", 100000, ""), NULL, "a pattern of the schema");
    free(long_class);
    breaks("{'allOf':[{'not':{'uniqueItems':true}},{'not':{'uniqueItems':true}}]}",
           repeated("[", "1,", 99000, "]"), NULL, "steps");
}
