/* The splice: the examples of RFC 7396, layouts, limits, and random texts against a merge of trees. */
#include "document/json/merge.h"

#include "document/json/pointer.h"
#include "lib/random.h"
#include "lib/test.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct body_error error;
static struct random dice;

/* With double quotes for single ones, and without a NUL, so that ASan sees a read beyond the end. */
static struct body_range exact(const char *text)
{
    const size_t n = strlen(text);
    char *copy = malloc(n + (n == 0));

    assert_non_null(copy);
    for (size_t i = 0; i < n; i++) {
        copy[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    }
    return (struct body_range){copy, copy + n};
}

static void exact_free(struct body_range range)
{
    free((void *)(uintptr_t)range.at);
}

/* NULL: see `error`. */
static char *merged(const char *document, const char *patch, size_t bytes_max)
{
    const struct body_range a = exact(document), b = exact(patch);
    struct text result = {0};

    if (json_merge(a, b, bytes_max, &result, &error)) {
        text_add(&result, "", 1);
    }
    exact_free(a);
    exact_free(b);
    return result.bytes;
}

static void gives(const char *document, const char *patch, const char *expected)
{
    const struct body_range wanted = exact(expected);
    char *result = merged(document, patch, strlen(expected));

    if (result == NULL || strncmp(result, wanted.at, strlen(expected)) != 0) {
        fail_msg("%.200s with %.200s: %.200s", document, patch,
                 result != NULL ? result : error.message);
    }
    free(result);
    exact_free(wanted);
}

static void refuses(const char *document, const char *patch, int status, const char *words)
{
    assert_null(merged(document, patch, 20));
    assert_int_equal(error.status, status);
    assert_non_null(strstr(error.message, words));
}

TEST(the_examples_of_the_rfc_hold)
{
    gives("{'a':'b'}", "{'a':'c'}", "{'a':'c'}");
    gives("{'a':'b'}", "{'b':'c'}", "{'a':'b','b':'c'}");
    gives("{'a':'b'}", "{'a':null}", "{}");
    gives("{'a':'b','b':'c'}", "{'a':null}", "{'b':'c'}");
    gives("{'a':['b']}", "{'a':'c'}", "{'a':'c'}");
    gives("{'a':'c'}", "{'a':['b']}", "{'a':['b']}");
    gives("{'a':{'b':'c'}}", "{'a':{'b':'d','c':null}}", "{'a':{'b':'d'}}");
    gives("{'a':[{'b':'c'}]}", "{'a':[1]}", "{'a':[1]}");
    gives("['a','b']", "['c','d']", "['c','d']");
    gives("{'a':'b'}", "['c']", "['c']");
    gives("{'a':'foo'}", "null", "null");
    gives("{'a':'foo'}", "'bar'", "'bar'");
    gives("{'e':null}", "{'a':1}", "{'e':null,'a':1}");
    gives("[1,2]", "{'a':'b','c':null}", "{'a':'b'}");
    gives("{}", "{'a':{'bb':{'ccc':null}}}", "{'a':{'bb':{}}}");
}

TEST(other_bytes_stay_and_new_members_follow_their_neighbours)
{
    gives("\xef\xbb\xbf {'v' : 1.10 ,'\\u0061':1}\n", "{'a':9007199254740993}",
          "\xef\xbb\xbf {'v' : 1.10 ,'\\u0061':9007199254740993}\n");
    gives("{'a': 1}", "{'b':{'c':1,'d':2}}", "{'a': 1, 'b': {'c': 1, 'd': 2}}");
    gives("{\n  'a': 1\n}\n", "{'b':{'c':{'d':1}}}",
          "{\n  'a': 1,\n  'b': {\n    'c': {\n      'd': 1\n    }\n  }\n}\n");
    gives("{\r\n\t'a': {}\r\n}", "{'a':{'b':1}}", "{\r\n\t'a': {\r\n\t\t'b': 1\r\n\t}\r\n}");
    gives("{\n 'a': {\n  'b': 1\n }\n}", "{'a':{'b':null,'c':{'d':1}}}",
          "{\n 'a': {\n  'c': {\n   'd': 1\n  }\n }\n}");
    gives("{\n 'a': 1,\n 'b': 2,\n 'c': 3\n}", "{'a':null,'c':null}", "{\n 'b': 2\n}");
    gives("{'x':1,'x':2}", "{'a':1}", "{'x':1,'x':2,'a':1}");
}

TEST(a_refusal_names_its_cause)
{
    refuses("", "{}", 409, "not JSON");
    refuses("{\n# why\n}", "{}", 409, "line 2");
    refuses("{'a':1,'a':2}", "{'a':3}", 409, "\"a\" twice");
    refuses("{}", "{'b':{'a':1,'\\u0061':2}}", 400, "duplicate name");
    refuses("{}", "", 400, "empty");
    refuses("{}", "{'a':'1234567890123'}", 413, "max_value_bytes");
}

TEST(depth_and_width_have_limits)
{
    static char text[16 * JSON_MERGE_MEMBERS_MAX];
    char *end = text;

    for (int i = 0; i < 257; i++) {
        end = stpcpy(end, "{'a':");
    }
    memset(stpcpy(end, "1"), '}', 257);
    refuses(text, "{}", 409, "too many");
    refuses("{}", text, 400, "too many");
    end[257] = '\0';
    gives(text + 5, text + 5, text + 5);

    end = text;
    for (int i = 0; i < JSON_MERGE_MEMBERS_MAX; i++) {
        end += snprintf(end, 16, "%c'%d':1", i == 0 ? '{' : ',', i);
    }
    snprintf(end, 16, "}");
    gives(text, text, text);
    snprintf(end, 16, ",'x':1}");
    refuses("{}", text, 400, "65536 members");
}

static void token_add(struct text *text, const char *token)
{
    static const char *const spaces[] = {"", "", "", " ", "\n", "\n  ", "\r\n\t\t\t"};

    text_add_string(text, token);
    text_add_string(text, spaces[random_below(&dice, 7)]);
}

static void value_add(struct text *text, unsigned depth)
{
    static const char *const scalars[] = {"null", "null", "1.10", "-0", "true", "\"}\\\",:\\\\\""};
    static const char *const names[][2] = {{"\"a\"", "\"\\u0061\""},
                                           {"\"\"", "\"\""},
                                           {"\"/\"", "\"\\/\""},
                                           {"\"\\\"{\"", "\"\\u0022{\""}};
    const bool is_object = random_below(&dice, 6) > 0;
    const char *comma = "";

    if (random_below(&dice, 16) <= 5 * (uint64_t)depth) {
        token_add(text, scalars[random_below(&dice, 6)]);
        return;
    }
    token_add(text, is_object ? "{" : "[");
    for (size_t i = 0, first = random_below(&dice, 4), n = random_below(&dice, 5); i < n; i++) {
        token_add(text, comma);
        if (is_object) {
            token_add(text, names[(first + i) % 4][random_below(&dice, 2)]);
            token_add(text, ":");
        }
        value_add(text, depth + 1);
        comma = ",";
    }
    token_add(text, is_object ? "}" : "]");
}

/* One in eight is damaged. */
static char *text_new(void)
{
    struct text text = {0};

    value_add(&text, 0);
    if (random_below(&dice, 8) == 0) {
        const size_t at = random_below(&dice, text.n);
        text.bytes[at] = "}[]\",:\\\xff"[random_below(&dice, 9)];
    }
    text_add(&text, "", 1);
    return text.bytes;
}

static json_t *tree_merge(json_t *target, json_t *patch)
{
    const char *name;
    json_t *value;

    if (!json_is_object(patch)) {
        return json_incref(patch);
    }
    json_t *result = json_is_object(target) ? json_copy(target) : json_object();
    json_object_foreach(patch, name, value)
    {
        if (json_is_null(value)) {
            json_object_del(result, name);
        } else {
            json_object_set_new(result, name, tree_merge(json_object_get(result, name), value));
        }
    }
    return result;
}

static struct body_range member_a(const char *text)
{
    static const char pointer[] = "/a";
    struct body_range part;

    assert_true(json_pointer_find((struct body_range){text, text + strlen(text)},
                                  (struct body_range){pointer, pointer + 2}, &part, &error));
    return part;
}

static bool has_extras(const char *text)
{
    for (const char *at = strchr(text, ','); at != NULL; at = strchr(at + 1, ',')) {
        if (strspn(at + 1 + strspn(at + 1, " \t\r\n"), "]}") > 0) {
            return true;
        }
    }
    return strstr(text, "//") != NULL || strstr(text, "/*") != NULL;
}

TEST(random_texts_merge_as_their_trees_do)
{
    dice = random_new();
    for (uint64_t i = environment_number("TIERKV_ROUNDS", 10000); i > 0; i--) {
        char *document = text_new(), *patch = text_new();
        char *result = merged(document, patch, SIZE_MAX);
        json_t *a = json_loads(document, JSON_DECODE_ANY, NULL),
               *b = json_loads(patch, JSON_DECODE_ANY, NULL);
        /* Damage may leave a comment or a trailing comma, which only a document may have. */
        if (a != NULL || !has_extras(document)) {
            assert_int_equal(result != NULL, a != NULL && b != NULL);
        }
        if (result != NULL && a != NULL) {
            json_t *wanted = tree_merge(a, b), *got = json_loads(result, JSON_DECODE_ANY, NULL);
            assert_true(json_equal(wanted, got));
            gives(result, patch, result);
            if (json_is_object(a)) {
                gives(document, "{'absent':null}", document);
            }
            if (json_object_get(a, "a") != NULL && json_is_object(b) &&
                json_object_get(b, "a") == NULL) {
                const struct body_range before = member_a(document);
                assert_memory_equal(before.at, member_a(result).at, body_range_bytes(before));
            }
            json_decref(wanted);
            json_decref(got);
        }
        json_decref(a);
        json_decref(b);
        free(document);
        free(patch);
        free(result);
    }
}

TEST(comments_and_trailing_commas_stay)
{
    gives("// it's }\n{\n  'a': 1/* ] */,\n  // b\n  'b': [2, /* ' */],\n} // end",
          "{'a':'//','c':3}",
          "// it's }\n{\n  'a': '//'/* ] */,\n  // b\n  'b': [2, /* ' */],\n  'c': 3,\n} // end");
    gives("{'a':1,/**/'b':2,}", "{'b':null}", "{'a':1,}");
    gives("{'a':1,}", "{'a':null}", "{}");
    static const char *const broken[] = {"{,}",         "[1,,]",   "{'a':1}/*",
                                         "{'a':1 // }", "{'a':,}", "'\\"};
    for (size_t i = 0; i < sizeof(broken) / sizeof(*broken); i++) {
        assert_null(merged(broken[i], "{}", 100));
    }
}
