/* How results in a row change the status of a check. */
#include "core/checks/definition.h"

#include "lib/test.h"

#include <ctype.h>
#include <string.h>

/* Letters stand for passing, warning and critical. The first status is the stored one; a capital letter if the check
 * has had no result. */
static void expect(struct check_definition definition, const char *results, const char *statuses)
{
    static const char letters[] = "pwc";
    struct check_streak streak =
        isupper(*statuses) ? check_streak_first(&definition) : (struct check_streak){0};
    enum catalog_status status = strchr(letters, tolower(*statuses++)) - letters;
    for (size_t i = 0; results[i] != '\0'; i++) {
        status =
            check_streak_add(&streak, &definition, status, strchr(letters, results[i]) - letters);
        assert_int_equal(letters[status], statuses[i]);
    }
}

static const struct check_definition patient = {
    .successes_before_passing = 2, .failures_before_warning = 2, .failures_before_critical = 3};

TEST(by_default_each_result_counts)
{
    expect((struct check_definition){0}, "pwcp", "cpwcp");
}

TEST(only_results_in_a_row_count)
{
    expect(patient, "pcppcpcccwp", "ccccppppwccp");
}

TEST(a_new_leader_does_not_turn_a_failing_check_to_warning)
{
    expect(patient, "ccc", "cccc");
}

TEST(the_first_result_counts_at_once)
{
    expect(patient, "pcccp", "Cppwcc");
    expect(patient, "ccpp", "Pcccp");
}

TEST(a_success_begins_the_row_of_failures_again)
{
    expect(patient, "cpccc", "Ccccwc");
}
