/* The sentence on which tier to enlarge, for predictions that the test makes up. */
#include "lib/test.h"

#include "client/cli/size_advice.h"

#include <stdlib.h>
#include <string.h>

#define CURVE "{\"points\": [{}], \"enough_reads\": true}"

/* Takes both pages. The text is valid until the next call. */
static const char *advice(json_t *curve, json_t *cost)
{
    static char text[512];
    FILE *out = fmemopen(text, sizeof(text), "w");

    assert_non_null(out);
    text[0] = '\0';
    size_advice_print(out, curve, cost);
    assert_int_equal(fclose(out), 0);
    json_decref(curve);
    json_decref(cost);
    /* Scripts find the rows of the table by these words. */
    assert_true(!strcasestr(text, "hot") && !strcasestr(text, "warm") && !strcasestr(text, "cold"));
    return text;
}

static json_t *page(const char *text)
{
    return json_loads(text, 0, NULL);
}

TEST(the_advice_of_the_node_is_printed)
{
    assert_string_equal(advice(page(CURVE), page("{\"enough_reads\": true, \"advice\": \"Buy.\"}")),
                        "\nBuy.\n");
}

TEST(the_bill_comes_before_the_last_line)
{
    json_t *cost = page("{\"enough_reads\": true, \"advice\": \"Buy.\", \"bill\": {\"saving\": "
                        "\"Save.\", \"settings\": \"--less\", \"hard_disk\": \"Sell.\"}}");

    assert_string_equal(advice(page(CURVE), cost), "\nSave.\n  --less\nSell.\n\nBuy.\n");
}

TEST(a_node_that_cannot_know_gives_no_figures)
{
    assert_non_null(strstr(advice(page("{\"points\": [{}], \"enough_reads\": false}"), NULL),
                           "a sample of 500 reads"));
    assert_non_null(strstr(advice(page(CURVE), page("{\"enough_reads\": false}")), "too few"));
    assert_non_null(
        strstr(advice(page("{\"points\": [], \"enough_reads\": false}"), NULL), "curve is off"));
}

TEST(an_incomplete_answer_or_a_refused_request_adds_nothing)
{
    assert_string_equal(advice(page("{\"points\": [{}]}"), NULL), "");
    assert_string_equal(advice(NULL, NULL), "");
    assert_string_equal(advice(page(CURVE), page("{\"enough_reads\": true}")), "");
    assert_string_equal(advice(page(CURVE), NULL), "");
}
