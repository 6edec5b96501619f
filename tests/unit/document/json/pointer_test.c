/* The examples of RFC 6901, and pointers that name nothing. */
#include "document/json/pointer.h"

#include "lib/test.h"

#include <string.h>

static struct body_range range(const char *text)
{
    return (struct body_range){text, text + strlen(text)};
}

/* `expected` is the part, or the code of the error. */
static void finds(const char *document, const char *pointer, const char *expected)
{
    struct body_error error;
    struct body_range part;

    assert_true(json_pointer_is_valid(range(pointer)));
    if (!json_pointer_find(range(document), range(pointer), &part, &error)) {
        part = range(error.code);
    }
    assert_int_equal(body_range_bytes(part), strlen(expected));
    assert_memory_equal(part.at, expected, strlen(expected));
}

TEST(the_examples_of_the_rfc_hold)
{
    static const char document[] =
        "{\"foo\": [\"bar\", \"baz\"], \"\": 0, \"a/b\": 1, \"c%d\": 2, \"e^f\": 3, \"g|h\": 4,"
        "\"i\\\\j\": 5, \"k\\\"l\": 6, \" \": 7, \"m~n\": 8, \"~1\": 9}";
    static const char *const pointers[] = {"/",     "/a~1b", "/c%d", "/e^f",  "/g|h",
                                           "/i\\j", "/k\"l", "/ ",   "/m~0n", "/~01"};

    finds(document, "", document);
    finds(document, "/foo", "[\"bar\", \"baz\"]");
    finds(document, "/foo/0", "\"bar\"");
    for (int i = 0; i < 10; i++) {
        finds(document, pointers[i], (char[]){(char)('0' + i), '\0'});
    }
}

TEST(other_pointers_name_nothing)
{
    static const char *const pointers[] = {
        "/2", "/-", "/01", "/", "/0/0", "/1/a", "/18446744073709551616"};

    for (size_t i = 0; i < sizeof(pointers) / sizeof(pointers[0]); i++) {
        finds("[1,{\"ab\":2}]", pointers[i], "no_such_pointer");
    }
    finds("1", "/0", "no_such_pointer");
    finds("[1,", "/0", "not_json");
    finds("{\"a\":[1],\"a\":2}", "/a/0", "not_json");
    assert_false(json_pointer_is_valid(range("a")));
    assert_false(json_pointer_is_valid(range("/~")));
    assert_false(json_pointer_is_valid(range("/~2")));
}
