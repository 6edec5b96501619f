/* The order of the league, and when it calls a lead noise. */
#include "lib/test.h"

#include "tierbench/tiers/league.h"

struct outcome {
    json_int_t reads;
    double own, lru, belady; /* Shares of cold reads */
};

static void row_add(json_t *rows, const char *name, const struct outcome *of, double cold_share)
{
    const double gap = of->lru - of->belady;

    json_array_append_new(rows, json_pack("{ss sI sf sf}", "name", name, "reads", of->reads,
                                          "cold_share", cold_share, "gap_closed",
                                          gap > 0 ? (of->lru - cold_share) / gap : 0));
}

static void expect(const struct outcome cases[2], const char *sentence)
{
    json_t *results = json_pack("{s[{}{}] s[]}", "cases", "rows");
    json_t *rows = json_object_get(results, "rows");

    for (const struct outcome *of = cases; of < cases + 2; of++) {
        row_add(rows, "own", of, of->own);
        row_add(rows, "lru", of, of->lru);
        row_add(rows, "belady", of, of->belady);
    }
    assert_int_equal(placement_league_add(results), 0);
    assert_string_equal(json_string_value(json_array_get(json_object_get(results, "findings"), 0)),
                        sentence);
    json_decref(results);
}

TEST(a_case_with_a_tiny_gap_does_not_decide)
{
    expect((struct outcome[]){{100000, 0.07, 0.13, 0.01}, {100000, 0.01, 0.006, 0.004}},
           "own comes first, with 4.00 % cold reads on average. lru follows with 6.80 %.");
}

TEST(a_long_trace_counts_as_much_as_a_short_one)
{
    expect((struct outcome[]){{100000000, 0.12, 0.1, 0}, {10000, 0.1, 0.3, 0}},
           "own comes first, with 11.00 % cold reads on average. lru follows with 20.00 %.");
}

TEST(a_lead_among_few_reads_is_noise)
{
    expect((struct outcome[]){{200, 0.2, 0.25, 0}, {200, 0.2, 0.25, 0}},
           "own comes first, with 20.00 % cold reads on average. lru follows with 25.00 %. This "
           "lead is within the noise.");
}

TEST(a_tiny_lead_among_many_reads_is_noise)
{
    expect((struct outcome[]){{100000000, 0.505, 0.5, 0}, {100000000, 0.505, 0.5, 0}},
           "lru comes first, with 50.00 % cold reads on average. own follows with 50.50 %. This "
           "lead is within the noise.");
}

TEST(a_trace_without_reads_does_not_lower_the_means)
{
    expect((struct outcome[]){{100000, 0.1, 0.3, 0}, {0, 0, 0, 0}},
           "own comes first, with 10.00 % cold reads on average. lru follows with 30.00 %.");
}
