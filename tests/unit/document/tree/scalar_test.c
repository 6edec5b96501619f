/* Which format reads which spelling as a number, a boolean or null. */
#include "document/tree/scalar.h"

#include "lib/test.h"

#include <string.h>

TEST(each_format_has_the_spellings_of_the_stricter_ones)
{
    static const struct {
        const char *text;
        bool is_json;
        uint8_t flat;
        enum tree_kind yaml;
    } cases[] = {
        {"0", true, TREE_NUMBER, TREE_NUMBER},
        {"-0.10E+3", true, TREE_NUMBER, TREE_NUMBER},
        {"-007", false, TREE_NUMBER, TREE_NUMBER},
        {"+1", false, TREE_NUMBER, TREE_NUMBER},
        {"1.", false, 0, TREE_NUMBER},
        {"-.5e3", false, 0, TREE_NUMBER},
        {"0x1F", false, 0, TREE_NUMBER},
        {"-.INF", false, 0, TREE_NUMBER},
        {"-.nan", false, 0, TREE_STRING},
        {"1e", false, 0, TREE_STRING},
        {"-.", false, 0, TREE_STRING},
        {"1.2.3", false, 0, TREE_STRING},
        {"false", true, TREE_BOOLEAN, TREE_BOOLEAN},
        {"True", false, 0, TREE_BOOLEAN},
        {"no", false, 0, TREE_STRING},
        {"null", true, 0, TREE_NULL},
        {"~", false, 0, TREE_NULL},
        {"", false, 0, TREE_NULL},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *text = cases[i].text;
        const size_t n = strlen(text);
        if (scalar_is_json(text, n) != cases[i].is_json ||
            scalar_flat_kind(text, n) != cases[i].flat ||
            scalar_yaml_kind(text, n) != cases[i].yaml) {
            fail_msg("\"%s\" has another type", text);
        }
    }
}

TEST(the_bytes_after_the_text_do_not_count)
{
    assert_true(scalar_is_json("12x", 2));
    assert_false(scalar_is_json("1e5", 2));
    assert_int_equal(scalar_flat_kind("trueish", 4), TREE_BOOLEAN);
}
