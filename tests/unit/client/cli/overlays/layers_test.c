/* Merging layers of many documents: the work grows like their number. It is counted as the calls of
 * settings_find(), with which any two documents are compared. */
#include "lib/test.h"

#include "base/text.h"
#include "client/cli/overlays/layers.h"

#include <stdio.h>
#include <stdlib.h>

static size_t n_searches;

typeof(settings_find) find_real __asm__("__real_settings_find");
typeof(settings_find) find_counted __asm__("__wrap_settings_find");
const struct setting *find_counted(const struct settings *settings, const void *name,
                                   size_t name_len)
{
    n_searches++;
    return find_real(settings, name, name_len);
}

/* A document is `head`, its number, `middle`, its number again, `tail` and the layer's name. */
struct shape {
    const char *format, *head, *middle, *tail;
    size_t n_settings; /* In each document of the result */
};

static struct settings layer_make(const struct shape *shape, size_t n, bool is_overlay)
{
    struct text file = {0};
    struct settings layer = {0};
    struct settings_format_error error = {0};
    for (size_t i = 0; i < n; i++) {
        const size_t number = is_overlay ? n - 1 - i : i;
        char document[256];
        snprintf(document, sizeof(document), "%s%zu%s%zu%s%s\n", shape->head, number, shape->middle,
                 number, shape->tail, is_overlay ? "overlay" : "base");
        text_add_string(&file, document);
    }
    assert_true(overlay_format_read(overlay_format_named(shape->format), file.bytes, file.n, &layer,
                                    &error));
    free(file.bytes);
    return layer;
}

static size_t searches_count(const struct shape *shape, size_t n)
{
    struct settings layers[] = {layer_make(shape, n, false), layer_make(shape, n, true)};
    struct settings joined = {0};
    struct settings_format_error error = {0};
    n_searches = 0;
    assert_true(layers_merge_as(layers, 2, overlay_format_named(shape->format), &joined, &error));
    assert_int_equal(joined.n, n * shape->n_settings);
    for (size_t i = 0; i < joined.n; i++) {
        assert_string_not_equal(joined.list[i].value, "base");
    }
    settings_free(&joined);
    settings_free(&layers[0]);
    settings_free(&layers[1]);
    return n_searches;
}

static void growth_check(struct shape shape)
{
    const size_t few = searches_count(&shape, 50);
    assert_in_range(searches_count(&shape, 500), few + 1, 11 * few);
}

TEST(profiles_are_not_compared_in_pairs)
{
    growth_check(
        (struct shape){"yaml", "---\nspring.config.activate.on-profile: p", "\nname", ": ", 2});
    growth_check((struct shape){"properties", "#---\nspring.config.activate.on-profile=p", "\nname",
                                "=", 2});
}

TEST(objects_are_not_compared_in_pairs)
{
    growth_check((struct shape){"yaml", "---\napiVersion: v1\nkind: Secret\nmetadata:\n  name: n",
                                "\ndata", ": ", 4});
}

/* Merges `n` documents into the only one of a base with `n` settings. Each replaces one of these,
 * adds one, and sets a common one again. */
static size_t crowd_searches_count(const char *name, const char *separator, size_t n)
{
    const char *condition = "spring.config.activate.on-profile: p\n";
    struct text files[2] = {0};
    struct settings layers[2], joined = {0};
    struct settings_format_error error = {0};
    char lines[256];

    text_add_string(&files[0], condition);
    for (size_t i = 0; i < n; i++) {
        snprintf(lines, sizeof(lines), "app.old%zu: base\n", i);
        text_add_string(&files[0], lines);
        snprintf(lines, sizeof(lines), "%s\n%sapp.old%zu: new\napp.new%zu: new\nport: %zu\n",
                 separator, condition, n - 1 - i, i, i);
        text_add_string(&files[1], lines);
    }
    for (size_t i = 0; i < 2; i++) {
        assert_true(overlay_format_read(overlay_format_named(name), files[i].bytes, files[i].n,
                                        &layers[i], &error));
        free(files[i].bytes);
    }
    n_searches = 0;
    assert_true(layers_merge_as(layers, 2, overlay_format_named(name), &joined, &error));
    const size_t count = n_searches;
    assert_int_equal(joined.n, 2 * n + 2);
    for (size_t i = 0; i < joined.n; i++) {
        assert_string_not_equal(joined.list[i].value, "base");
    }
    /* A setting keeps the place of the one that it replaces. */
    assert_int_equal(settings_find(&joined, "app.old0", 8)->place, 2);
    settings_free(&joined);
    settings_free(&layers[0]);
    settings_free(&layers[1]);
    return count;
}

TEST(many_documents_with_one_partner_do_not_each_read_all_of_it)
{
    static const char *const formats[][2] = {{"yaml", "---"}, {"properties", "#---"}};

    for (size_t i = 0; i < 2; i++) {
        const size_t few = crowd_searches_count(formats[i][0], formats[i][1], 50);
        assert_in_range(crowd_searches_count(formats[i][0], formats[i][1], 500), few + 1, 11 * few);
    }
}
