/* Bodies as people, shells, editors and programs send them: the same result as a clean one, or a
 * message that names the cause and its place. */
#include "document/json/body_object.h"
#include "document/json/body_value.h"

#include "lib/random.h"
#include "lib/test.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define MEMBERS_MAX  100
#define TEXTS        200000 /* Of each random test */
#define UNJUDGED_MAX 20     /* Of these, jansson has no verdict on hardly any */

/* As `"a":text` members: NAME=KIND:VALUE, each followed by a blank. */
static void expect_members(const char *body, size_t n, const char *wanted)
{
    static const char kinds[] = {[BODY_TEXT] = 's',
                                 [BODY_NUMBER] = 'n',
                                 [BODY_BOOLEAN] = 'b',
                                 [BODY_NULL] = '0',
                                 [BODY_NESTED] = 'o'};
    struct body_object object;
    struct body_error error;
    char found[512], *end = found;

    if (!body_object_read(body, n, MEMBERS_MAX, &object, &error)) {
        fail_msg("%.*s: %s", (int)n, body, error.message);
    }
    for (size_t i = 0; i < object.n; i++) {
        const struct body_member *member = &object.members[i];
        end += snprintf(end, sizeof(found) - (size_t)(end - found), "%.*s=%c:%.*s ",
                        (int)member->name_len, member->name, kinds[member->kind],
                        (int)member->value_len, member->value);
    }
    *end = '\0';
    assert_string_equal(found, wanted);
    body_object_free(&object);
}

TEST(values_stay_as_they_were_typed)
{
    static const char *const cases[][2] = {
        {"{}", ""},
        {" { } ", ""},
        {"{\"port\":8080}", "port=n:8080 "},
        {"{\"a\":1e3,\"b\":1.10,\"c\":-0,\"d\":123456789012345678901234567890,\"e\":1E+400}",
         "a=n:1e3 b=n:1.10 c=n:-0 d=n:123456789012345678901234567890 e=n:1E+400 "},
        {"{\"on\":true, \"off\":false, \"none\":null}", "on=b:true off=b:false none=0:null "},
        {"{\"o\": { \"z\" : 1 ,\r\n\t\"a\" : [ 1.0 , \"x y\" , { } , [ ] , null ] } , \"s\":\"t\"}",
         "o=o:{\"z\":1,\"a\":[1.0,\"x y\",{},[],null]} s=s:t "},
        {"{\"o\":{\"same\":1,\"same\":\"\\u00e9\\n\\/\"}}",
         "o=o:{\"same\":1,\"same\":\"\\u00e9\\n\\/\"} "},
        {"{\"\\u0061\\t\":\"\\\"\\\\\\/\\b\\f\\n\\r\\t\"}", "a\t=s:\"\\/\b\f\n\r\t "},
        {"{\"a\":\"\\u00e9\\u20AC\\ud83d\\ude00\\u007f\"}",
         "a=s:\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80\x7f "},
        {"\xef\xbb\xbf{\"marked\":\"yes\"}\r\n", "marked=s:yes "},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect_members(cases[i][0], strlen(cases[i][0]), cases[i][1]);
    }
}

TEST(a_nul_is_a_character_like_others)
{
    struct body_object object;
    struct body_error error;

    assert_true(body_object_read("{\"a\\u0000b\":\"\\u0000\"}", 21, 1, &object, &error));
    assert_int_equal(object.members[0].name_len, 3);
    assert_memory_equal(object.members[0].name, "a\0b", 3);
    assert_int_equal(object.members[0].value_len, 1);
    assert_int_equal(object.members[0].value[0], 0);
    body_object_free(&object);
}

static void expect_message(const char *body, size_t n, const char *wanted)
{
    struct body_object object;
    struct body_error error = {0};

    if (body_object_read(body, n, MEMBERS_MAX, &object, &error)) {
        fail_msg("accepted: %.*s", (int)n, body);
    }
    assert_int_equal(error.status, 400);
    assert_string_equal(error.code, "invalid_body");
    if (strstr(error.message, wanted) == NULL ||
        strlen(error.message) + 1 >= sizeof(error.message)) {
        fail_msg("%.*s: %s", (int)n, body, error.message);
    }
}

TEST(a_fault_is_told_with_its_place_and_its_character)
{
    static const char *const cases[][2] = {
        {"{\"a\":\"1\",}", "line 1, column 10: expected a name in double quotes (at '}')"},
        {"{\r\n  \"a\": \"1\",\r\n  \"b\": \"2\",\r\n}\r\n", "line 4, column 1: expected a name"},
        {"{\"a\":[1,2,]}", "line 1, column 11: expected a value"},
        {"{'a':'1'}", "line 1, column 2: expected a name"},
        {"{\"a\":'1'}", "line 1, column 6: expected a value"},
        {"{\n// port\n\"a\":\"1\"}", "line 2, column 1: expected a name in double quotes (at '/')"},
        {"{\"a\":\"1\" /* one */}", "line 1, column 10: expected a comma"},
        {"{\"a\":\"1\"\n# two\n}", "line 2, column 1: expected a comma"},
        {"{\"a\":\"1\"}\n{\"b\":\"2\"}\n",
         "line 2, column 1: expected the end of the text (at '{')"},
        {"{\"a\":\"1\"} x", "line 1, column 11: expected the end"},
        {"{\"a\":\"1\",\n \"b\":\"2\",\n \"\\u0061\":\"3\"}", "line 3, column 2: duplicate name"},
        {"{a:1}", "line 1, column 2: expected a name"},
        {"{\"a\":b}", "line 1, column 6: expected a value"},
        {"{\"a\":True}", "line 1, column 6: expected a value"},
        {"{\"a\":nil}", "line 1, column 6: expected a value"},
        {"{\"a\":}", "line 1, column 6: expected a value"},
        {"{\"a\" \"1\"}", "line 1, column 6: expected a colon"},
        {"{\"a\"=\"1\"}", "line 1, column 5: expected a colon after the name (at '=')"},
        {"{\"a\":\"1\" \"b\":\"2\"}", "line 1, column 10: expected a comma"},
        {"{\"a\":\"say \"hi\"\"}", "line 1, column 12: expected a comma"},
        {"{\"a\":007}", "line 1, column 6: invalid number"},
        {"{\"a\":0x1F}", "column 6: invalid number"},
        {"{\"a\":1.}", "column 6: invalid number"},
        {"{\"a\":-}", "column 6: invalid number"},
        {"{\"a\":1e}", "column 6: invalid number"},
        {"{\"a\":12:30}", "column 6: invalid number"},
        {"{\"a\":+1}", "column 6: expected a value"},
        {"{\"éé\":\"C:\\Users\"}", "line 1, column 10: invalid escape"},
        {"{\"a\":\"\\u12g4\"}", "column 7: invalid escape"},
        {"{\"a\":\"x\\ud83dx\"}", "column 8: a \\u escape lacks the other half"},
        {"{\"a\":\"\\ude00\"}", "column 7: a \\u escape lacks the other half"},
        {"{\"a\":\"1\n\"}",
         "column 8: a control character in a string needs an escape (at U+000A)"},
        {"{\"a\":\"\t\"}", "column 7: a control character in a string needs an escape (at U+0009)"},
        {"{\"a\":\"\x01\"}", "column 7: a control character"},
        {"{\"a\":\"1", "column 8: the text ends too early"},
        {"{\"a\":\"\\", "the body is not valid JSON"},
        {"{\"a\":\"\\u00", "the body is not valid JSON"},
        {"{\"a\":\"1\"", "column 9: the text ends too early"},
        {"{\"a\":", "column 6: the text ends too early"},
        {"{\"a\"", "column 5: the text ends too early"},
        {"{", "column 2: the text ends too early"},
        {"{“a”:1}", "line 1, column 2: expected a name in double quotes (at '“')"},
        {"\ufeff{\u00a0\"a\":1}", "column 2: expected a name in double quotes (at U+00A0)"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect_message(cases[i][0], strlen(cases[i][0]), cases[i][1]);
    }
}

TEST(a_body_must_begin_with_a_brace)
{
    static const char *const cases[][2] = {
        {"", "the body is empty; send a JSON object"},
        {" \r\n", "the body is empty"},
        {"\ufeff", "the body is empty"},
        {"\n [\"a\"]", "at line 2, column 2: expected a brace (at '['); send a JSON object"},
        {"null", "not a JSON object"},
        {"\ufeff\ufeff{}", "expected a brace (at U+FEFF)"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect_message(cases[i][0], strlen(cases[i][0]), cases[i][1]);
    }
}

TEST(the_fault_of_a_stored_value_shows_none_of_its_characters)
{
    static const char value[] = "{\"a\":Qx}";
    struct body_range found;
    struct body_error error;
    char room[sizeof(value)];

    assert_false(body_document_read((struct body_range){value, value + strlen(value)}, room, &found,
                                    &error));
    assert_non_null(strstr(error.message, "line 1, column 6"));
    assert_null(strchr(error.message, 'Q'));
}

TEST(a_body_must_be_utf8)
{
    expect_message("{\"caf\xe9\":1}", 10, "line 1, column 6: this is not UTF-8");
    expect_message("\xff\xfe{\0}\0", 6, "line 1, column 1: this is not UTF-8");
    expect_message("{\0}\0", 4, "line 1, column 2: this is not UTF-8");
    expect_message("\0{\0}", 4, "line 1, column 1: this is not UTF-8");
    expect_message("{\"a\":\"1\"}\0", 10, "column 10: this is not UTF-8, or has a NUL");
}

TEST(members_and_levels_have_a_limit)
{
    struct body_object object;
    struct body_error error = {0};
    char deep[600] = "{\"a\":";

    assert_true(body_object_read("{\"a\":1,\"b\":2}", 13, 2, &object, &error));
    body_object_free(&object);
    assert_false(body_object_read("{\"a\":1,\"b\":2}", 13, 1, &object, &error));
    assert_non_null(strstr(error.message, "more than 1 members"));
    memset(deep + 5, '[', 255);
    memset(deep + 260, ']', 255);
    deep[515] = '}';
    assert_true(body_object_read(deep, strlen(deep), 1, &object, &error));
    assert_int_equal(object.members[0].value_len, 510);
    body_object_free(&object);
    memset(deep + 5, '[', 256);
    expect_message(deep, strlen(deep), "too many nested");
}

/* RFC 8259 allows two things that jansson refuses: a NUL in a name, and a number beyond a double.
 * jansson stops there, and so has no verdict on the text. */
static bool is_beyond_jansson(const json_error_t *error)
{
    return json_error_code(error) == json_error_null_byte_in_key ||
           json_error_code(error) == json_error_numeric_overflow;
}

/* Returns whether jansson had a verdict. */
static bool expect_as_judged(const char *body, size_t n)
{
    json_error_t refusal;
    json_t *judged = json_loadb(body, n, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &refusal);

    if (judged == NULL && is_beyond_jansson(&refusal)) {
        return false;
    }
    struct body_object object;
    struct body_error error = {0};
    bool ok = body_object_read(body, n, MEMBERS_MAX, &object, &error);

    if (ok != json_is_object(judged) && (ok || strstr(error.message, "duplicate name") == NULL)) {
        fail_msg("%.*s: %s", (int)n, body, ok ? "accepted" : error.message);
    }
    for (size_t i = 0; ok && i < object.n; i++) {
        const struct body_member *member = &object.members[i];
        json_t *wanted = json_object_getn(judged, member->name, member->name_len);
        json_t *found =
            member->kind == BODY_TEXT
                ? json_stringn(member->value, member->value_len)
                : json_loadb(member->value, member->value_len,
                             JSON_ALLOW_NUL | JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL, NULL);
        assert_true(json_equal(wanted, found));
        json_decref(found);
    }
    if (ok) {
        assert_int_equal(object.n, json_object_size(judged));
        body_object_free(&object);
    }
    json_decref(judged);
    return true;
}

TEST(what_is_beyond_jansson_is_read_all_the_same)
{
    static const char *const cases[][2] = {
        {"{\"n\":-1e5033}", "n=n:-1e5033 "},
        {"{\"o\":{\"k\\u0000y\":1}}", "o=o:{\"k\\u0000y\":1} "},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_false(expect_as_judged(cases[i][0], strlen(cases[i][0])));
        expect_members(cases[i][0], strlen(cases[i][0]), cases[i][1]);
    }
}

TEST(random_texts_are_objects_exactly_when_jansson_says_so)
{
    static const char *const parts[] = {"{",     "}",       "[",  "]",    ",",      ":",   " ",
                                        "\"a\"", "\"b\"",   "1",  "-2.5", "0",      "e1",  "true",
                                        "null",  "\"\\n\"", "\"", "\\",   "\"c\":", "\r\n"};
    struct random random = random_new();
    unsigned unjudged = 0;

    for (int i = 0; i < TEXTS; i++) {
        char body[256] = "{";
        size_t n = 1 + random_below(&random, 14), used = 1;
        for (size_t j = 0; j < n; j++) {
            const char *part = parts[random_below(&random, sizeof(parts) / sizeof(parts[0]))];
            memcpy(body + used, part, strlen(part));
            used += strlen(part);
        }
        body[used++] = '}';
        unjudged += !expect_as_judged(body, used);
    }
    assert_in_range(unjudged, 0, UNJUDGED_MAX);
}

TEST(a_changed_byte_is_judged_as_jansson_does)
{
    static const char text[] =
        "{\"k\\u00e9y\":\"v\\ud83d\\ude00\", \"n\":-1.5e+3,\"o\":{\"x\":[true,"
        "false,null,\"\xc3\xa9\",{}],\"y\":\"\\\\\\\"\"},\"z\":0}\n";
    struct random random = random_new();
    unsigned unjudged = 0;

    assert_true(expect_as_judged(text, sizeof(text) - 1));
    for (int i = 0; i < TEXTS; i++) {
        char body[sizeof(text)];
        size_t n = sizeof(text) - 1;
        memcpy(body, text, n);
        for (uint64_t j = random_below(&random, 3) + 1; j > 0; j--) {
            char other = (char)(1 + random_below(&random, 255));
            bool is_known = random_below(&random, 2) == 0;
            body[1 + random_below(&random, n - 1)] =
                is_known ? text[random_below(&random, n)] : other;
        }
        unjudged += !expect_as_judged(body, n - random_below(&random, 3));
    }
    assert_in_range(unjudged, 0, UNJUDGED_MAX);
}
