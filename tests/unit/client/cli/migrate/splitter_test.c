/* The splitter finds the same objects wherever its text is cut. */
#include "client/cli/migrate/splitter.h"
#include "lib/test.h"

#include <stdio.h>
#include <string.h>

/* Feeds the text in pieces of `step` bytes, and drops what was consumed, as a network client does.
 * Writes one line for each object. */
static void split(const char *text, const char *list, size_t step, FILE *lines)
{
    struct splitter splitter = {.list = list};
    const size_t n = strlen(text);
    size_t start = 0;
    for (size_t end = step; end < n + step; end += step) {
        const char *object;
        size_t object_len;
        enum splitter_part part;
        while ((part = splitter_next(&splitter, text + start, (end < n ? end : n) - start, &object,
                                     &object_len)) != SPLITTER_NONE) {
            fprintf(lines, "%s %.*s\n", part == SPLITTER_ELEMENT ? "element" : "object",
                    (int)object_len, object);
        }
        start += splitter.taken;
        splitter_shift(&splitter);
    }
    fputs(splitter.has_array_ended ? "end\n" : "", lines);
    splitter_close(&splitter);
}

static void expect_parts(const char *text, const char *list, const char *wanted)
{
    for (size_t step = 1; step <= strlen(text); step++) {
        char *found = NULL;
        size_t n = 0;
        FILE *lines = open_memstream(&found, &n);
        split(text, list, step, lines);
        fclose(lines);
        assert_string_equal(found, wanted);
        free(found);
    }
}

TEST(elements_come_before_their_object)
{
    static const char text[] =
        "{\"a\":{\"old_events\":[{}],\"events\" : [ {\"k\":\"}]\\\"\\\\\"}, null,"
        "{\"events\":[{}]} ],\"z\":[1]}}\n{\"b\":\"\\\"events\\\":[{\"}{\"events\":[]}";
    expect_parts(text, "events",
                 "element {\"k\":\"}]\\\"\\\\\"}\n"
                 "element {\"events\":[{}]}\n"
                 "object {\"a\":{\"old_events\":[{}],\"events\" : [],\"z\":[1]}}\n"
                 "object {\"b\":\"\\\"events\\\":[{\"}\n"
                 "object {\"events\":[]}\n");
}

TEST(an_array_gives_its_objects)
{
    expect_parts(" [{\"a\":[{}]} ,\r\n{}]\n", NULL, "object {\"a\":[{}]}\nobject {}\nend\n");
    expect_parts("[{},", NULL, "object {}\n");
}

TEST(a_misplaced_sign_breaks_the_text_there)
{
    static const char *const texts[] = {"[1,]", "[,", "[1 2", "[1}", "{1", "{\"a\" 1", "{\"a\":}"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const char *text = texts[i];
        const size_t n = strlen(text);
        struct splitter splitter = {0};
        struct body_range range;
        assert_int_equal(splitter_step(&splitter, text, n, &range), SPLITTER_ITEM);
        splitter_enter(&splitter, text);
        enum splitter_step step;
        while ((step = splitter_step(&splitter, text, n, &range)) == SPLITTER_ITEM) {
            assert_true(splitter_take(&splitter, text, n, &range));
        }
        assert_int_equal(step, SPLITTER_BROKEN);
        assert_int_equal(splitter.taken, n - 1);
    }
}

static bool any_take(void *context, const json_t *element)
{
    (void)context;
    (void)element;
    return true;
}

TEST(a_text_that_is_cut_off_is_no_list)
{
    static const char text[] = "{\"leases\":[{\"ID\":\"1\"},{\"ID\":\"2\"}]}";
    const struct splitter_reader reader = {"leases", any_take, NULL};
    for (size_t n = 0; n < sizeof(text); n++) {
        json_t *root = splitter_load(text, n, &reader);
        assert_int_equal(root != NULL, n == strlen(text));
        json_decref(root);
    }
}
