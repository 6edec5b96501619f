/* The format flags of keys from files: the layout that an import writes, and those that are stored. */
#include "client/cli/overlays/shape.h"

#include "client/cli/overlays/overlay_format.h"
#include "document/tree/nested.h"
#include "lib/test.h"

#include <string.h>

#define FORMER(low)        (UINT64_C(0x544b) << 32 | (low))
#define COMMON(place, low) FORMER(UINT64_C(1) << 31 | (place) << 7 | (low))
#define PLACE              0x80400

static struct settings settings_of(const char *yaml)
{
    struct settings settings;
    struct settings_format_error error;

    assert_true(
        overlay_format_read(overlay_format_named("yaml"), yaml, strlen(yaml), &settings, &error));
    assert_int_equal(settings.n, 1);
    return settings;
}

/* The flags must hold this place, and the whole shape of the file's only key. */
static void flags_expect(const char *yaml, uint64_t flags, uint32_t place)
{
    struct settings settings = settings_of(yaml);
    const struct setting *one = settings.list;

    assert_int_equal(format_flags_of_key(flags, one->name, one->name_len), one->shape);
    assert_int_equal(format_flags_place(flags), place);
    settings_free(&settings);
}

TEST(new_flags_hold_shape_and_place)
{
    static const char *const files[] = {"a: '1.10'", "on: x", "a/b: [no]", "1: {2: {3: no}}",
                                        "a: {b: {c: {d: {e: {f: {g: {h: {i/j: '1'}}}}}}}}"};

    assert_int_equal(shape_to_flags(0, 0), 0);
    assert_int_equal(shape_to_flags(SETTING_QUOTED, 5), UINT64_C(0x6b) << 46 | 5u << 24 | 1);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        struct settings settings = settings_of(files[i]);
        const uint64_t flags = shape_to_flags(settings.list->shape, PLACE);
        assert_true(format_flags_are_wide(flags) && flags < UINT64_C(1) << 53);
        flags_expect(files[i], flags, PLACE);
        settings_free(&settings);
    }
}

TEST(stored_flags_of_the_former_layout_hold_types_and_slashes)
{
    flags_expect("a: '1.10'", FORMER(1), 0);
    flags_expect("a: no", FORMER(2), 0);
    flags_expect("a: {k8s.io/name: web}", FORMER(4), 0);
    flags_expect("a/b: {'80': {c: 'true'}}", FORMER(1 | 16), 0);
}

TEST(stored_flags_of_the_common_layout_also_hold_bare_names_and_the_place)
{
    flags_expect("a: '1.10'", COMMON(PLACE, 1), PLACE);
    flags_expect("on: {80: no}", COMMON(PLACE, 3u << 29 | 2), PLACE);
    flags_expect("a/b: {80: {c: 'true'}}", COMMON(PLACE, 1u << 29 | 16 | 1), PLACE);
}

TEST(an_array_that_gets_its_type_from_a_schema_loses_only_its_marks)
{
    static const char array[] = "[\"no\" ,\"a\\\" b\\\\\",{\"on\" :1}]";
    struct settings settings = {0};
    struct setting *one = settings_add(&settings, "a", 1, array, strlen(array));

    assert_non_null(one);
    document_type_set(one, false);
    assert_string_equal(one->value, "[\"no\",\"a\\\" b\\\\\",{\"on\":1}]");
    assert_int_equal(one->value_len, strlen(one->value));
    settings_free(&settings);
}
